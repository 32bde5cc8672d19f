//! Types that the generated family lacks, and the way past a refusal.

use std::collections::HashSet;

use raft_node::once::{Keyed, Once};
use raft_node::transport::MemoryTransport;
use raft_node::{Machine, Node, StateMachine, backup};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Outcome, restore, store};

#[test]
fn a_json_value_has_no_effect_on_how_its_neighbours_are_read() -> Outcome {
    #[derive(Debug, Serialize, Deserialize)]
    enum Before {
        Grey,
    }
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum After {
        #[serde(alias = "Grey")]
        Gray,
    }
    let bytes = store(vec![(Before::Grey, json!(1))])?;
    assert_eq!(
        restore::<(After, Value)>(&bytes)?,
        [(After::Gray, json!(1))]
    );
    Ok(())
}

#[test]
fn a_hidden_set_may_be_written_as_a_text() -> Outcome {
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    #[serde(from = "String", into = "String")]
    struct Letters(HashSet<char>);
    impl From<String> for Letters {
        fn from(text: String) -> Self {
            Letters(text.chars().collect())
        }
    }
    impl From<Letters> for String {
        fn from(letters: Letters) -> Self {
            letters.0.iter().collect()
        }
    }
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    #[serde(untagged)]
    enum Hidden {
        Letters(Letters),
    }
    let values = vec![Hidden::Letters(Letters(('a'..='z').collect()))];
    assert_eq!(restore::<Hidden>(&store(values.clone())?)?, values);
    Ok(())
}

#[derive(Serialize, Deserialize)]
struct Job {
    name: u8,
    note: u8,
}

/// By name, it drops a field. By position, it reads `name` as a signed number.
#[derive(Serialize, Deserialize)]
struct Task {
    name: i8,
    #[serde(default)]
    remark: u8,
}

#[derive(Default, Serialize, Deserialize)]
struct Jobs<const VERSION: u32>(Vec<Job>);

impl<const VERSION: u32> StateMachine for Jobs<VERSION> {
    type Command = Job;
    type Output = ();
    const VERSION: u32 = VERSION;

    fn apply(&mut self, job: Job) {
        self.0.push(job);
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Tasks<const VERSION: u32, const IS_LENIENT: bool>(Vec<Task>);

impl<const VERSION: u32, const IS_LENIENT: bool> StateMachine for Tasks<VERSION, IS_LENIENT> {
    type Command = Task;
    type Output = ();
    const VERSION: u32 = VERSION;
    const IS_LENIENT: bool = IS_LENIENT;

    fn apply(&mut self, task: Task) {
        self.0.push(task);
    }
}

async fn start<M: Machine>(directory: &std::path::Path) -> Outcome<Node<Once<M>>> {
    let node = Node::open(directory)
        .transport(MemoryTransport::new())
        .start()
        .await?;
    if let Err(error) = node.catch_up().await {
        node.stop().await;
        return Err(error.into());
    }
    Ok(node)
}

async fn opens_when_lenient<const VERSION: u32>() -> Outcome {
    let files = tempfile::tempdir()?;
    let [logged, saved, file] = ["logged", "saved", "backup"].map(|it| files.path().join(it));
    let node = start::<Jobs<VERSION>>(&logged).await?;
    node.propose(Keyed::new(Job { name: 1, note: 2 }, None))
        .await??;
    node.backup(&file).await?;
    node.stop().await;

    let at_start = start::<Tasks<VERSION, false>>(&logged).await.err().unwrap();
    let at_restore = backup::restore::<Once<Tasks<VERSION, false>>>(&file, &saved).unwrap_err();
    for why in [at_start.to_string(), at_restore.to_string()] {
        assert!(why.contains("const IS_LENIENT: bool = true"), "{why}");
    }
    backup::restore::<Once<Tasks<VERSION, true>>>(&file, &saved)?;
    for directory in [&logged, &saved] {
        let node = start::<Tasks<VERSION, true>>(directory).await?;
        assert_eq!(node.read(|it| it.machine().0[0].name).await?, 1);
        node.stop().await;
    }
    // Reading has not changed the data.
    let node = start::<Jobs<VERSION>>(&logged).await?;
    assert_eq!(node.read(|it| it.machine().0[0].note).await?, 2);
    node.stop().await;
    Ok(())
}

#[tokio::test]
async fn a_refusal_names_the_option_that_opens_the_data() -> Outcome {
    opens_when_lenient::<1>().await?;
    opens_when_lenient::<2>().await
}

#[derive(Default, Serialize, Deserialize)]
struct Balance<T, const IS_LENIENT: bool = false>(T);

impl<T: crate::Data + Default, const IS_LENIENT: bool> StateMachine for Balance<T, IS_LENIENT> {
    type Command = T;
    type Output = ();
    const VERSION: u32 = 2;
    const IS_LENIENT: bool = IS_LENIENT;

    fn apply(&mut self, balance: T) {
        self.0 = balance;
    }
}

#[tokio::test]
async fn only_a_lenient_program_rounds_a_stored_number() -> Outcome {
    let files = tempfile::tempdir()?;
    let node = start::<Balance<f64>>(files.path()).await?;
    node.propose(Keyed::new(0.1, None)).await??;
    node.stop().await;

    let refused = start::<Balance<f32>>(files.path()).await;
    let why = refused.err().ok_or("it has started")?.to_string();
    assert!(
        why.contains("rounded") && why.contains("IS_LENIENT"),
        "{why}"
    );

    let node = start::<Balance<f64>>(files.path()).await?;
    assert_eq!(
        node.read(|it| it.machine().0.to_bits()).await?,
        0.1_f64.to_bits()
    );
    node.stop().await;
    let node = start::<Balance<f32, true>>(files.path()).await?;
    assert_eq!(
        node.read(|it| it.machine().0.to_bits()).await?,
        0.1_f32.to_bits()
    );
    node.stop().await;
    Ok(())
}
