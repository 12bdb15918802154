namespace Cluster.Sqlite.Daemon.Service;

/// <summary>The body of every POST to the control socket.</summary>
/// <param name="Timeout">In seconds.</param>
internal sealed record ControlRequest(string? Path, int? Timeout, string? ReplicaUrl = null, bool? Wait = null);

internal sealed record ControlResult(string Status, string Path, ulong? Txid = null, ulong? ReplicatedTxid = null);

internal sealed record ControlList(ControlList.Row[] Databases)
{
    public sealed record Row(string Path, string Status, DateTime? LastSyncAt = null);
}

internal sealed record ControlInfo(string Version, int Pid, long UptimeSeconds, DateTime StartedAt, int DatabaseCount);
