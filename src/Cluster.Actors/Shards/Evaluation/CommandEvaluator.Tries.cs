using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.Shards;

// The tries of blocking commands (docs/design/blocking.md).
internal sealed partial class CommandEvaluator
{
    private readonly WaitRequest _wait = new();

    private ReplyDependency EvaluateTry(CommandBatch batch)
    {
        if ((batch[0].Flags & CommandFlags.Withdrawn) != 0)
        {
            batch.SetError(0, ShardErrors.Withdrawn);
            return ReplyDependency.None;
        }

        var lines = _watched.Lines!;
        lines.BeginTry(batch);
        _wait.Order = (batch[0].Flags & CommandFlags.LastTry) != 0 ? null : lines;
        var dependency = EvaluateStaged(batch, 0);
        bool isInterrupted = !batch.IsAnswered(0);
        return isInterrupted || lines.EndTry(batch, _wait.Terms?.Count ?? 1) || batch[0].AppendedLsn > 0
            ? dependency
            : ReplyDependency.None;
    }

    /// <summary>Returns false if the command that has just run does not wait.</summary>
    private bool TrySetWaitReply(CommandBatch batch, int index)
    {
        if (_staged.Keyspace.Wait is not { Terms: { } terms } wait) return false;
        var reply = batch.SetBulk(index, WaitReply.Bytes + wait.Replacements.Length);
        new WaitReply(0, 0, IsInconclusive: false, terms.Kind, terms.Type, terms.FirstKey, terms.Keys, terms.Group).WriteTo(reply);
        wait.Replacements.Span.CopyTo(reply[WaitReply.Bytes..]);
        return true;
    }
}
