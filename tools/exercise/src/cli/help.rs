//! What `--help` prints.

pub(super) const HELP: &str = "\
Checks your answers to the book's exercises, gives hints and keeps track of your progress.

usage: cargo exercise [list]            lists all tasks with your progress
       cargo exercise check TASK        tests your answers and says what to do next
       cargo exercise watch TASK        tests them again whenever you save; Ctrl-C stops
       cargo exercise hint TASK         gives the next hint each time you run it
       cargo exercise hint STAGE COUNT  shows the first COUNT hints of a stage of the course
       cargo exercise solution TASK     shows a solution; asks first if yours is not done
       cargo exercise reset TASK        restores the starter; asks first and keeps a copy
       cargo exercise test NN [FOLDER]  runs the tests of chapter NN on your own crate: FOLDER,
                                        or the one in mine/ that you are in, or the one that the
                                        chapter uses; NN can also be a sitting, such as 10b;
                                        05-stories to 09-stories also run your stories
       cargo exercise test bank [FOLDER]
                                        judges your bank: FOLDER, or the one in mine/ that you
                                        are in, or mine/bank; bank.1 judges one milestone
       cargo exercise new LANGUAGE DIR  writes the course's starter for python or go into DIR

for teachers:
       cargo exercise grade DIR [TASK...]
                                        grades DIR: the ZIP archive from Moodle, Canvas or
                                        Blackboard, a folder with a folder for each student,
                                        or one submission; writes scores.csv, scores.json,
                                        junit.xml, a page for each student in feedback/ and, for
                                        one student, Gradescope's results.json
       cargo exercise grade DIR NN.program
                                        grades the students' own crates with those tests
       cargo exercise grade DIR bank    grades their banks; with other tasks, for one mark
       cargo exercise offline DIR       copies this repository to DIR, with everything that is
                                        needed to work without a network

for authors:
       cargo exercise verify [TASK...]  tests the tasks themselves: starters, solutions, stubs,
                                        and typical wrong answers

TASK is a chapter, such as 01, or one of its tasks by number or name: 01.2, 01.prediction.
The stages of the course \"Write Raft yourself\" are raft.1 to raft.6, and raft is the first
that is not done. Resetting a stage puts the solution to the stage before it into your file.
The milestones of the project \"Your own bank\" are bank.1 to bank.5, and each has hints.

options:
  --yes            answers yes to all questions
  --language NAME  hint, solution: a stage in python or go; solution then prints only code, and
                   does not ask [that of raft.py or raft.go in the current folder, or else Rust]
  --diff           test: only shows how your program differs from the book's
  --limit SECONDS  grade, test: how long a claim may compute or sleep; a chapter's program gets
                   9 times as much, and a whole stage of the course 60 times [10]
  --class-list FILE
                   grade: the class as Canvas, Moodle or Blackboard exports it; the marks are
                   written to upload.csv, or to upload.xls for Blackboard's FILE.xls
  --column NAME    grade: the assignment in that file, if it has several
  --replace        grade: overwrites all marks in that file that differ, even those entered by hand
  --add DIR        grade: work that came by mail, in a folder for each student
  --groups FILE    grade: a CSV file with the members of a group in each row; they share a mark
  --weights LIST   grade: how much each task counts, as in raft.1=2,raft.2=3 [1 for each claim]
  --show-seeds     grade: the feedback pages name the seeds that were derived from --secret
  --single         grade: DIR is one submission, even if it looks like a class
  --out DIR        grade: where to write the scores [the class's folder; NAME-marks for NAME.zip;
                   for one submission, the current folder]
  --root DIR       the repository [the one that contains the current folder]
  --help           shows this help

options of check and watch for the course:
  --seed N         runs only this seed
  --scenario NAME  runs only this scenario
  --full           with --seed or --scenario: shows the whole run, even if it passes
  --seeds COUNT    runs this many seeds; from 2000 on, it compiles with optimisations; also for
                   grade [300]
  --secret TEXT    derives other seeds from TEXT; also for grade
  --file FILE      checks this engine instead of yours
  --run COMMAND    checks this program, in any language, such as \"python3 raft.py\"; also for
                   grade, which needs it only for other languages than Rust, Python and Go
  --trace          prints only the run, in the format of the book's diagrams

options of verify:
  --sample SEED    runs all stubs, but only a sample of the other checks; any text can be the SEED
  --since COMMIT   with --sample: also runs all checks of the tasks and stages whose files
                   differ from COMMIT; if there are many, it takes some and lists the rest

Exit code: 0 if everything that was checked is right, 1 if not, 2 if the command line is wrong.
For grade, 1 means that some work could not be graded or belongs to no student, or that the
class list already has a different mark.";

pub(super) const STANDALONE_HELP: &str = "\
The grader of the course \"Write Raft yourself\", for engines in any language.

usage: raft-grader new LANGUAGE DIR            writes a starter for python or go into DIR
       raft-grader list                        lists the stages
       raft-grader check STAGE --run COMMAND   tests your engine, and explains a failure
       raft-grader watch STAGE --run COMMAND   does so whenever you save; Ctrl-C stops
       raft-grader hint STAGE [COUNT]          shows the first hint, or the first COUNT
       raft-grader solution STAGE              prints a raft.py or raft.go that solves the stages
                                               up to STAGE; it does not change your file
       raft-grader cluster --run COMMAND       runs your engine as three real processes;
                                               see raft-grader cluster --help
for teachers:
       raft-grader grade DIR [STAGE...]        grades a platform's ZIP archive, a class's folder
                                               or one submission; writes scores.csv, scores.json,
                                               junit.xml, a page for each student in feedback/
                                               and, for one student, Gradescope's results.json

STAGE is raft.1 to raft.6, or raft for all in turn. COMMAND is a shell command that starts the
engine, such as \"python3 raft.py\" or \"go run .\".

options of hint and solution:
  --language NAME  python or go [that of raft.py or raft.go in the current folder; without
                   either, the hints are for Rust]

options of check and watch:
  --seed N         runs only this seed
  --scenario NAME  runs only this scenario
  --full           with --seed or --scenario: shows the whole run, even if it passes
  --seeds COUNT    runs this many seeds; also for grade
  --secret TEXT    derives other seeds from TEXT; also for grade
  --trace          prints only the run, in the format of the book's diagrams

options of grade:
  --run COMMAND    starts the engines that it fits; Python, Go and a run.sh need none
  --limit SECONDS  a stage may compute or sleep 60 times this long [10]
  --class-list FILE
                   the class as Canvas, Moodle or Blackboard exports it; the marks are written to
                   upload.csv, or to upload.xls for Blackboard's FILE.xls
  --column NAME    the assignment in that file, if it has several
  --replace        overwrites all marks in that file that differ, even those entered by hand
  --add DIR        work that came by mail, in a folder for each student
  --groups FILE    a CSV file with the members of a group in each row; they share a mark
  --weights LIST   how much each task counts, as in raft.1=2,raft.2=3 [1 for each claim]
  --show-seeds     the feedback pages name the seeds that were derived from --secret
  --single         DIR is one submission, even if it looks like a class
  --out DIR        where to write the scores [the class's folder; NAME-marks for NAME.zip; for
                   one submission, the current folder]

--help shows this help, and --version the version.

Exit code: 0 if everything that was checked is right, 1 if not, 2 if the command line is wrong.
For grade, 1 means that some work could not be graded or belongs to no student, or that the
class list already has a different mark.";
