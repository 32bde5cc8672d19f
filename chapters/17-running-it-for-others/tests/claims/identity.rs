//! One cluster has one identity, whatever is done to the directories and options.
