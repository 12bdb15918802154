using Cluster.Storage.Snapshots;

namespace Cluster.Shards.Followers.Snapshots;

/// <summary>
/// From the node's archiver: start a snapshot. A snapshot holds files, so it is disposed if the archiver has stopped waiting.
/// </summary>
internal sealed class SnapshotWanted
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource<SnapshotStart?> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Returns null if no leader on this node replied in time.</summary>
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
