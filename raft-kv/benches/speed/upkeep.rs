//! What an operator does to a whole store: compaction, backups, restores and new members.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use raft_kv_server::proto::etcdserverpb as pb;
use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use tokio::time::sleep;
use tonic::transport::Endpoint;

use super::cluster::{Cluster, Dataset, MEMBERS, TIMEOUT};
use super::table::Column;
use super::{Result, faults, load, process};

/// Measures each operation once. The cluster has no keys afterwards.
pub(crate) async fn round(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    // The first fill has left one old version of each key.
    load::fill(cluster).await?;
    // `raft-kv` may answer before it has freed the space, so the times cannot be compared.
    let before = cluster.cpu_time()?;
    compact(cluster).await?;
    cluster.settle().await?;
    column.add("compaction (processor s)", cluster.cpu_time()? - before);
    measure(cluster, column, "defragmentation", defragment).await?;
    measure(cluster, column, "hashkv", hash).await?;
    measure(cluster, column, "backup", save).await?;
    measure(cluster, column, "verifying it", verify).await?;
    measure(cluster, column, "a new member's catch-up", replace).await?;
    restore(cluster, column).await?;

    let before = cluster.memory("VmRSS")?;
    for member in &cluster.members {
        member.reset_peak_memory()?;
    }
    measure(cluster, column, "deleting all keys", delete).await?;
    let name = "deleting all keys (extra MiB)";
    column.add(name, cluster.memory("VmHWM")? - before);
    Ok(())
}

/// Adds the time until `work` ends, and the processor time until the members are idle again.
async fn measure(
    cluster: &mut Cluster,
    column: &mut Column<'_>,
    name: &str,
    work: impl AsyncFnOnce(&mut Cluster) -> Result<()>,
) -> Result<()> {
    let (before, start) = (cpu_time(cluster)?, Instant::now());
    work(cluster)
        .await
        .map_err(|error| format!("{name}: {error}"))?;
    column.add(&format!("{name} (s)"), start.elapsed().as_secs_f64());
    cluster.settle().await?;
    let name = format!("{name} (processor s)");
    column.add(&name, cpu_time(cluster)? - before);
    Ok(())
}

/// Includes the tools and the members that have exited.
fn cpu_time(cluster: &Cluster) -> Result<f64> {
    Ok(cluster.cpu_time()? + process::cpu_time_of_ended()?)
}

async fn compact(cluster: &mut Cluster) -> Result<()> {
    let leader = cluster.leader().await?;
    let mut client = KvClient::new(cluster.connect_patiently(leader).await?);
    let header = client.range(load::get(0)).await?.into_inner().header;
    let request = pb::CompactionRequest {
        revision: header.ok_or("no header in an answer")?.revision,
        physical: true,
    };
    client.compact(request).await?;
    Ok(())
}

/// Defragments each member in turn.
async fn defragment(cluster: &mut Cluster) -> Result<()> {
    for member in 0..MEMBERS {
        let mut client = MaintenanceClient::new(cluster.connect_patiently(member).await?);
        client.defragment(pb::DefragmentRequest {}).await?;
    }
    Ok(())
}

async fn hash(cluster: &mut Cluster) -> Result<()> {
    let mut client = MaintenanceClient::new(cluster.connect_patiently(0).await?);
    client.hash_kv(pb::HashKvRequest { revision: 0 }).await?;
    Ok(())
}

fn backup(cluster: &Cluster) -> PathBuf {
    cluster.directory.path().join("backup.db")
}

async fn save(cluster: &mut Cluster) -> Result<()> {
    let mut client = MaintenanceClient::new(cluster.connect_patiently(0).await?);
    let mut pieces = client.snapshot(pb::SnapshotRequest {}).await?.into_inner();
    let mut file = File::create(backup(cluster))?;
    while let Some(piece) = pieces.message().await? {
        file.write_all(&piece.blob)?;
    }
    Ok(file.sync_all()?)
}

/// The command that takes a backup's file: `ours`, or `etcdutl snapshot` followed by `etcds`.
fn tool(cluster: &Cluster, ours: &str, etcds: &str) -> Command {
    let mut command = match &cluster.program.etcdutl {
        Some(etcdutl) => Command::new(etcdutl),
        None => Command::new(&cluster.program.path),
    };
    match cluster.program.etcdutl {
        Some(_) => command.args(["snapshot", etcds]),
        None => command.arg(ours),
    };
    command.arg(backup(cluster));
    command.env("TMPDIR", cluster.directory.path());
    command
}

fn run(command: &mut Command) -> Result<()> {
    let program = command.get_program().display().to_string();
    let output = command.output();
    let output = output.map_err(|error| format!("cannot run {program}: {error}"))?;
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr);
        return Err(format!("{program} has failed: {why}").into());
    }
    Ok(())
}

async fn verify(cluster: &mut Cluster) -> Result<()> {
    run(&mut tool(cluster, "verify", "status"))
}

/// Replaces a follower with an empty member, and waits until that answers a linearizable read.
async fn replace(cluster: &mut Cluster) -> Result<()> {
    let leader = cluster.leader().await?;
    let follower = (leader + 1) % MEMBERS;
    let mut client = ClusterClient::new(cluster.connect(leader).await?);
    let members = client.member_list(pb::MemberListRequest::default()).await?;
    let mut members = members.into_inner().members.into_iter();
    let old = members.find(|member| member.name == Cluster::name(follower));
    let old = old.ok_or("a member is not listed")?;
    let id = old.id;
    client.member_remove(pb::MemberRemoveRequest { id }).await?;
    cluster.members[follower].kill()?;
    cluster.members[follower].wait()?;
    fs::remove_dir_all(cluster.data(follower))?;
    let request = pb::MemberAddRequest {
        peer_ur_ls: old.peer_ur_ls,
        is_learner: false,
    };
    // For a few seconds after a change, etcd may call the cluster unhealthy.
    let start = Instant::now();
    while let Err(status) = client.member_add(request.clone()).await {
        if start.elapsed() > TIMEOUT {
            return Err(status.into());
        }
        sleep(Duration::from_millis(50)).await;
    }
    cluster.members[follower].add_flag("--initial-cluster-state=existing");
    faults::start_and_read(cluster, follower).await
}

/// Restores the backup as a cluster of one, and waits until that answers a linearizable read.
async fn restore(cluster: &Cluster, column: &mut Column<'_>) -> Result<()> {
    let (before, start) = (process::cpu_time_of_ended()?, Instant::now());
    let data = cluster.directory.path().join("restored");
    let mut restore = tool(cluster, "restore", "restore");
    run(restore.arg("--data-dir").arg(&data))?;
    let (client, peer) = (harness::free_address(), harness::free_address());
    let mut member = start_alone(&cluster.program.path, &data, &client, &peer)?;
    let endpoint = Endpoint::from_shared(format!("http://{client}"))?;
    let last = load::get(cluster.dataset.keys - 1);
    loop {
        member.check_running()?;
        if let Ok(channel) = endpoint.connect().await
            && let Ok(found) = KvClient::new(channel).range(last.clone()).await
        {
            load::expect_keys(found.get_ref(), 1)?;
            break;
        }
        if start.elapsed() > 5 * TIMEOUT {
            return Err("the restored member does not answer".into());
        }
        sleep(Duration::from_millis(20)).await;
    }
    let name = "restore until the first read";
    column.add(&format!("{name} (s)"), start.elapsed().as_secs_f64());
    let used = member.cpu_time()? + process::cpu_time_of_ended()? - before;
    column.add(&format!("{name} (processor s)"), used);
    drop(member);
    Ok(fs::remove_dir_all(data)?)
}

fn start_alone(program: &Path, data: &Path, client: &str, peer: &str) -> Result<process::Process> {
    let mut command = process::command(program);
    for flag in ["--listen-client-urls", "--advertise-client-urls"] {
        command.args([flag, &format!("http://{client}")]);
    }
    command.args(["--listen-peer-urls", &format!("http://{peer}")]);
    command.arg("--data-dir").arg(data);
    process::Process::start(command, data.with_extension("log"))
}

async fn delete(cluster: &mut Cluster) -> Result<()> {
    let leader = cluster.leader().await?;
    let mut client = KvClient::new(cluster.connect_patiently(leader).await?);
    let all = pb::RangeRequest {
        range_end: Dataset::key(cluster.dataset.keys),
        count_only: true,
        ..load::get(0)
    };
    let request = pb::DeleteRangeRequest {
        key: all.key.clone(),
        range_end: all.range_end.clone(),
        prev_kv: false,
    };
    // The request may time out while it is being applied.
    let (start, mut deleted) = (Instant::now(), client.delete_range(request).await.map(drop));
    while let Err(status) = &deleted {
        if start.elapsed() > 5 * TIMEOUT {
            return Err(status.clone().into());
        }
        let found = client.range(all.clone()).await;
        if found.is_ok_and(|found| found.get_ref().count == 0) {
            deleted = Ok(());
        }
    }
    Ok(())
}
