//! Clients cannot disturb the cluster, and a limit that they reach leaves a trace.
