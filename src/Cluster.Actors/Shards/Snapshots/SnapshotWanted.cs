using Cluster.Storage.Snapshots;

namespace Cluster.Actors.Shards;

/// <summary>
/// To a shard's actor, from the node's archiver: begin a snapshot. Local. A snapshot holds files, so it has one owner at any time: it is his who waits, or disposed if nobody does any more.
/// </summary>
public sealed class SnapshotWanted
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource<SnapshotStart?> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Null: the shard has no replica here that runs.</summary>
    public async Task<SnapshotStart?> AnswerAsync(CancellationToken cancellation)
    {
        await Task.WhenAny(_answer.Task, Task.Delay(Patience, cancellation)).ConfigureAwait(false);
        return _answer.TrySetResult(null) ? null : await _answer.Task.ConfigureAwait(false);
    }

    internal void Answer(SnapshotStart start)
    {
        if (!_answer.TrySetResult(start)) start.Dispose();
    }
}
