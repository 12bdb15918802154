using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.Recovery;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>
/// Takes back the mistake key by key. A string, list or JSON document goes back whole or not at all. So does any key that nobody has
/// written since. Otherwise the elements of a collection go back one by one.
/// </summary>
internal sealed class WholeKeyUndo(UndoJob job, LiveCluster cluster, ElementUndo elements)
{
    public const string KeepsChanging = "it keeps changing: pause its writers, and repeat the undo";

    /// <summary>A guard also fails if only the key's place on the disk has changed, so a key is compared again.</summary>
    private const int Attempts = 4;

    /// <param name="batch">Keys of one database.</param>
    public void Run(List<KeyMistake> batch)
    {
        int database = batch[0].Database;
        for (int attempt = 0; attempt < Attempts && batch.Count > 0; attempt++)
        {
            var writes = new WriteQueue(cluster, database);
            var liveKeys = DumpedKey.ReadAll(cluster, database, batch.ConvertAll(key => key.Name));
            List<KeyMistake> overtaken = [];
            foreach (var (key, live) in batch.Zip(liveKeys))
            {
                var step = StepFor(key, live);
                if (step is null) continue;
                if (job.IsDryRun || !step.Writes) NoteAll(step);
                else writes.Add(WriteOf(step, live, writes.Writer), isDone => Ended(key, step, isDone, overtaken));
            }

            writes.Flush();
            batch = overtaken;
        }

        foreach (var key in batch) job.Note(UndoEffect.Conflict, key.Item, KeepsChanging);
    }

    private static GuardedWrite WriteOf(KeyStep step, DumpedKey live, KeyWriter writer) => step.Value is null
        ? new GuardedWrite(live.Name, [live.Unchanged], [KeyCommand.Of("DEL", live.Name)])
        : writer.Prepare(live.Name, step.Value, live.Unchanged);

    private void Ended(KeyMistake key, KeyStep step, bool isDone, List<KeyMistake> overtaken)
    {
        if (isDone) NoteAll(step);
        else overtaken.Add(key);
    }

    private void NoteAll(KeyStep step)
    {
        foreach (var (effect, item, reason) in step.Notes) job.Note(effect, item, reason);
    }

    /// <summary>Returns null if the mistake has not changed the key, or if its elements have been dealt with.</summary>
    private KeyStep? StepFor(KeyMistake key, DumpedKey live)
    {
        long now = cluster.NowMillis;
        bool hasLeftValue = key.HasLeftValue(now);
        bool hasOneType = live.Exists
            && (!key.Before.Exists || key.Before.Type == live.Type)
            && (!hasLeftValue || key.After.Type == live.Type);
        bool isTable = hasOneType && StoredTable.IsOfType(live.Type);

        // Without the mistake such a key would be gone by now, so its elements do not matter.
        bool hasOutlivedExpiry = key.Before.HasExpiredAt(now) && !key.Later.IsWritten;
        if (isTable && key.Before.Exists && hasLeftValue && !hasOutlivedExpiry)
        {
            elements.Run(key, hasLeftValue);
            return null;
        }

        var before = KeySummary.Of(key.Before, now);
        var after = KeySummary.Of(key.After, now);
        if (before == after) return before is null ? StepForExpired(key, live) : null;

        var effect = UndoRule.EffectOf(before, after, KeySummary.Of(live, now), key.Later.IsWritten);
        if (effect == UndoEffect.Unchanged) return KeyStep.Only(effect, key.Item);
        if (effect != UndoEffect.Conflict)
            return new KeyStep([new(effect, key.Item)], Writes: true, before is null ? null : WholeValue.Of(key.Before));

        bool hasElements = hasOneType && !key.Before.HasExpiredAt(now);
        if (hasElements && live.Type == KeyType.Stream)
        {
            // An earlier run of this undo has replaced the stream too, and has left nothing to write.
            var merged = StreamMerge.StepFor(key, hasLeftValue, live);
            if (!merged.Writes || !key.Later.IsReplaced) return merged;
        }

        if (!hasElements || !isTable || key.Later.IsReplaced) return KeyStep.Only(effect, key.Item, key.Later.Reason);
        elements.Run(key, hasLeftValue);
        return null;
    }

    /// <summary>Both values of the past would have expired by now. But a later write may have kept the mistake's value alive.</summary>
    private KeyStep? StepForExpired(KeyMistake key, DumpedKey live)
    {
        long spanEnd = job.After.Request.Time!.Value / 1000;
        var before = KeySummary.Of(key.Before, spanEnd);
        var after = KeySummary.Of(key.After, spanEnd);
        if (before is not null && after is null) return KeyStep.Only(UndoEffect.Expired, key.Item);
        bool isKeptAlive = key.Later.WasAlive && live.Exists && before?.Content != after?.Content;
        return isKeptAlive ? KeyStep.Only(UndoEffect.Conflict, key.Item, key.Later.Reason) : null;
    }
}

/// <summary>What the undo does with a whole key.</summary>
/// <param name="Notes">Its effects, which hold once the write is done.</param>
/// <param name="Value">The new value; null deletes the key.</param>
internal sealed record KeyStep(List<UndoNote> Notes, bool Writes, WholeValue? Value)
{
    public static KeyStep Only(UndoEffect effect, string item, string? reason = null) => new([new(effect, item, reason)], false, null);
}

internal sealed record UndoNote(UndoEffect Effect, string Item, string? Reason = null);
