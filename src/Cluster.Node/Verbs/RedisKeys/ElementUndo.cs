using Cluster.Commands.Collections;
using Cluster.Commands.Streams;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Recovery;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>
/// Takes back the mistake in a hash, set or sorted set element by element, while applications go on writing the others. It reads the
/// collection in parts, so its memory does not grow with the collection.
/// </summary>
internal sealed class ElementUndo(UndoJob job, PastKeys before, PastKeys after, LiveCluster cluster)
{
    /// <summary>The reply of PEXPIRETIME.</summary>
    private const long MissingKey = -2;

    /// <param name="hasLeftValue">See <see cref="KeyMistake.HasLeftValue"/>.</param>
    public void Run(KeyMistake key, bool hasLeftValue)
    {
        var commands = new ElementCommands((key.Before.Exists ? key.Before : key.After).Type, key.Database, key.Name);
        if (key.Before.Exists) UndoExpiry(key, key.ExpiryLeft(hasLeftValue));

        // The added elements go last. Otherwise the key could become empty on the way, and lose its expiry time.
        foreach (byte[][] names in NamesOf(key.Before))
        {
            var left = hasLeftValue ? commands.Read(after, names).ConvertAll(reading => reading.Value) : null;
            Undo(key, commands, [.. commands.Read(before, names).Select((old, i) => new Change(names[i], old.Value, left?[i]))]);
        }

        foreach (byte[][] names in hasLeftValue ? NamesOf(key.After) : [])
        {
            var old = commands.Read(before, names);
            byte[][] added = [.. names.Where((_, i) => old[i].Value is null)];
            Undo(key, commands, [.. commands.Read(after, added).Select((left, i) => new Change(added[i], null, left.Value))]);
        }
    }

    private static IEnumerable<byte[][]> NamesOf(DumpedKey key) => !key.Exists ? [] : key.Payloads().SelectMany(payload =>
    {
        var sink = new NameSink();
        DumpedKey.Read(payload, sink);
        return sink.Names.Chunk(KeyBatches.KeysMax);
    });

    private void Undo(KeyMistake key, ElementCommands commands, List<Change> changes)
    {
        changes.RemoveAll(change => change.Before == change.After);
        var readings = commands.Read(cluster, changes.ConvertAll(change => change.Name));
        var writes = new WriteQueue(cluster, key.Database);
        long now = cluster.NowMillis;
        foreach (var (change, live) in changes.Zip(readings))
        {
            string item = $"{commands.Noun} {ByteText.Of(change.Name)} of {key.Item}";
            var wanted = Unexpired(change.Before);
            var left = Unexpired(change.After);
            if (wanted is null && left is null)
            {
                // Both would have expired by now, but a later write may have kept the mistake's value alive.
                if (change.After is not null && live.Value is not null) job.Note(UndoEffect.Conflict, item, key.Later.Reason);
                if (change.After is null && change.Before?.ExpiresAt > job.After.Request.Time / 1000) job.Note(UndoEffect.Expired, item);
                continue;
            }

            bool wasWrittenLater = live.HasOtherType || key.Later.Includes(change.Name, existed: left is not null);
            var effect = UndoRule.EffectOf(wanted, left, live.Value, wasWrittenLater);
            Apply(writes, commands.Write(change.Name, wanted, live.Guards), new UndoNote(effect, item, key.Later.Reason));
        }

        writes.Flush();

        ElementValue? Unexpired(ElementValue? value) => value is { ExpiresAt: not 0 } && value.ExpiresAt <= now ? null : value;
    }

    private void UndoExpiry(KeyMistake key, long left)
    {
        if (key.Before.ExpiresAt == left) return;
        var probe = KeyCommand.Of("PEXPIRETIME", key.Name);
        var reply = cluster.Run(key.Database, [probe])[0];
        long? now = reply.Number == MissingKey ? null : Math.Max(0, reply.Number);

        // An expiry time that has passed would delete the later writes.
        bool mustStay = key.Later.HasNewExpiry || key.Later.IsReplaced || key.Before.HasExpiredAt(cluster.NowMillis);
        var effect = UndoRule.EffectOf<object>(key.Before.ExpiresAt, left, now, mustStay);
        var write = new GuardedWrite(key.Name, [WriteGuard.Of(probe, reply)], [KeyWriter.SetExpiry(key.Name, key.Before.ExpiresAt)]);
        var writes = new WriteQueue(cluster, key.Database);
        Apply(writes, write, new UndoNote(effect, $"expiry of {key.Item}", key.Later.Reason));
        writes.Flush();
    }

    /// <param name="note">Its reason counts only for a conflict.</param>
    private void Apply(WriteQueue writes, GuardedWrite write, UndoNote note)
    {
        if (note.Effect == UndoEffect.Conflict) job.Note(note.Effect, note.Item, note.Reason);
        else if (note.Effect == UndoEffect.Unchanged || job.IsDryRun) job.Note(note.Effect, note.Item);
        else writes.Add(write, Ended);

        void Ended(bool isDone)
        {
            if (isDone) job.Note(note.Effect, note.Item);
            else job.Note(UndoEffect.Conflict, note.Item, "it was written during the undo");
        }
    }

    private sealed record Change(byte[] Name, ElementValue? Before, ElementValue? After);

    private sealed class NameSink : IValueSink
    {
        public List<byte[]> Names { get; } = [];

        public void Element(scoped ReadOnlySpan<byte> element, scoped ReadOnlySpan<byte> value, long expiresAt) =>
            Names.Add(element.ToArray());

        public void Entry(StreamId id, scoped ReadOnlySpan<byte> items) => throw new NotSupportedException();

        public void Counters(StreamCounters counters) => throw new NotSupportedException();

        public void Group(scoped ReadOnlySpan<byte> name, StreamId last, long entriesRead) => throw new NotSupportedException();

        public void Consumer(scoped ReadOnlySpan<byte> name, long seenAt, long activeAt) => throw new NotSupportedException();

        public void Pending(StreamId id, long deliveredAt, long deliveries) => throw new NotSupportedException();

        public void Released(StreamId id, long deliveries) => throw new NotSupportedException();

        public void Producers(ProducerState state) => throw new NotSupportedException();

        public void Idempotent(scoped IdempotentId id) => throw new NotSupportedException();
    }
}
