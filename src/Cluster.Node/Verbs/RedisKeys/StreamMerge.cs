using Cluster.Commands.Streams;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Recovery;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>
/// Takes back the mistake in a stream that was written since, by entries and by groups. No command inserts an entry before a newer one. So
/// the stream is built anew in memory, and replaces the live one if that has not changed meanwhile.
/// </summary>
internal sealed class StreamMerge(KeyMistake key, StreamContent before, StreamContent after, StreamContent live)
{
    private readonly List<UndoNote> _notes = [];

    /// <param name="hasLeftValue">See <see cref="KeyMistake.HasLeftValue"/>.</param>
    public static KeyStep StepFor(KeyMistake key, bool hasLeftValue, DumpedKey live)
    {
        try
        {
            var after = StreamContent.Of(hasLeftValue ? key.After : null);
            return new StreamMerge(key, StreamContent.Of(key.Before), after, StreamContent.Of(live)).Run(hasLeftValue, live.ExpiresAt);
        }
        catch (KeyChangedException)
        {
            return KeyStep.Only(UndoEffect.Conflict, key.Item, WholeKeyUndo.KeepsChanging);
        }
    }

    private KeyStep Run(bool hasLeftValue, long expiresAt)
    {
        // If the stream has been trimmed since, that trim would have taken the older entries too.
        var trimmed = after.Entries.Keys.TakeWhile(id => !live.Entries.ContainsKey(id)).LastOrDefault(StreamId.Zero);
        Merge(before.Entries, after.Entries, live.Entries, id => $"entry {id.Millis}-{id.Sequence}", id => id <= trimmed);
        Merge(before.Groups, after.Groups, live.Groups, name => $"group {ByteText.Of(name)}", _ => false);
        MergeProducers();
        long expiryLeft = key.ExpiryLeft(hasLeftValue);
        if (key.Before.Exists && key.Before.ExpiresAt != expiryLeft)
        {
            var effect = UndoRule.EffectOf<object>(key.Before.ExpiresAt, expiryLeft, expiresAt, key.Later.HasNewExpiry);
            Note(effect, "expiry");
            if (effect == UndoEffect.Reverted) expiresAt = key.Before.ExpiresAt;
        }

        bool writes = _notes.Exists(note => note.Effect is not (UndoEffect.Unchanged or UndoEffect.Conflict));
        if (!writes) return new KeyStep(_notes, Writes: false, Value: null);

        // No ID is ever given twice.
        var last = live.Totals.Last > before.Totals.Last ? live.Totals.Last : before.Totals.Last;
        long added = Math.Max(live.Entries.Count, live.Totals.Added + (hasLeftValue ? 0 : before.Totals.Added));
        live.Totals = live.Totals with { Last = last, Added = added };
        return new KeyStep(_notes, Writes: true, new WholeValue(DumpType.Stream, expiresAt, live.Payloads()));
    }

    /// <summary>After the entries. An ID returns if the mistake has dropped it, and goes with an entry that is undone.</summary>
    private void MergeProducers()
    {
        var (old, left, present) = (before.ProducerState, after.ProducerState, live.ProducerState);
        if (!old.HasLimitsOf(left))
        {
            var effect = UndoRule.EffectOf<object>(LimitsOf(old), LimitsOf(left), LimitsOf(present), false);
            Note(effect, "limits of idempotent IDs");
            if (effect == UndoEffect.Reverted) live.ProducerState = present with { Seconds = old.Seconds, IdsMax = old.IdsMax };
        }

        foreach (var (name, entry) in after.Ids)
        {
            bool isUndone = !before.Entries.ContainsKey(entry) && after.Entries.ContainsKey(entry) && !live.Entries.ContainsKey(entry);
            if (isUndone && live.Ids.GetValueOrDefault(name) == entry) live.Ids.Remove(name);
        }

        foreach (var (name, entry) in before.Ids)
            if (!after.Ids.ContainsKey(name)) live.Ids.TryAdd(name, entry);

        static (long, long) LimitsOf(ProducerState state) => (state.Seconds, state.IdsMax);
    }

    private void Merge<TName, TValue>(
        IDictionary<TName, TValue> old, IDictionary<TName, TValue> left, IDictionary<TName, TValue> present, Func<TName, string> describe,
        Func<TName, bool> wasWrittenLater)
        where TValue : class
    {
        foreach (var name in old.Keys.Concat(left.Keys.Where(name => !old.ContainsKey(name))))
        {
            old.TryGetValue(name, out var wanted);
            left.TryGetValue(name, out var mistaken);
            if (Equals(wanted, mistaken)) continue;
            present.TryGetValue(name, out var now);
            var effect = UndoRule.EffectOf(wanted, mistaken, now, wasWrittenLater(name));
            Note(effect, describe(name));
            if (effect == UndoEffect.Removed) present.Remove(name);
            else if (effect is UndoEffect.Restored or UndoEffect.Reverted) present[name] = wanted!;
        }
    }

    private void Note(UndoEffect effect, string part) =>
        _notes.Add(new UndoNote(effect, $"{part} of {key.Item}", effect == UndoEffect.Conflict ? key.Later.Reason : null));
}
