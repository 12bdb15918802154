using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Simulation.World;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Simulation.Checks;

/// <summary>
/// C34, on hashes decoded from the committed records as their format's page says. A field that vanishes after its time enters the key's
/// history as an expiry. So a reply that misses a field earlier, or shows it later, is not linearizable.
/// </summary>
internal sealed class FieldChecker(SimulatedWorld world)
{
    private readonly Dictionary<(PageOwner, uint), SeenPage> _pages = [];
    private readonly Dictionary<int, SeenChange> _copied = [];
    private readonly Dictionary<int, List<(long At, long Field)>> _visible = [];

    /// <param name="isInherited">The histories have the record's expiries already.</param>
    public void Committed(SeenRecord record, bool isInherited = false)
    {
        foreach (var page in record.Pages)
            _pages[(page.Owner, page.Number)] = page;
        // A copy is whole only at its end.
        if (record.Kind == RecordKind.FlushKeys)
            _copied.Clear();
        foreach (var change in record.Mark is null ? [] : record.Changes)
            _copied[change.Key] = change;
        foreach (var change in record.Mark is not { } mark ? record.Changes : mark.Phase == MovePhase.Ready ? [.. _copied.Values] : [])
        {
            var visible = KeyTags.HasFieldExpiry(change.Tag) ? Check(record, change) : [];
            if (_visible.Remove(change.Key, out var before) && !isInherited)
            {
                foreach (var (at, field) in before.Except(visible))
                    Vanished(record, at, field);
            }

            if (visible.Count > 0)
                _visible[change.Key] = visible;
        }
    }

    private void Vanished(SeenRecord record, long at, long field)
    {
        if (at > record.Timestamp + record.ExpiryOffset || world.Clients.Find(field) is not { } push)
            return;
        if (world.Clocks.IsTimeKnowable && push.InvokedAt + push.LivesFor - record.AppendedAt > WriteChecker.EarlyMicrosMax)
            world.Fail($"record {record.Lsn} expires a field early: {push}");
        world.Coverage.FieldsExpired++;
        push.History.Expired(field, record.AppendedAt, world.Loop.Now);
    }

    /// <summary>Returns the visible fields that have a time.</summary>
    private List<(long At, long Field)> Check(SeenRecord record, SeenChange change)
    {
        var (head, at, range) = (change.Value!, PageRange.HeadBytes, PageRange.OfHead(change.Value));
        var (_, fields, tableBytes) = (Next(), Next(), Next());
        at += range.Buckets == 0 ? (int)tableBytes : sizeof(ulong);
        var byTime = NextTree().ConvertAll(static entry => Timed(entry.Key, entry.Key.AsSpan(sizeof(long))));
        var byField = NextTree().ConvertAll(static entry => Timed(entry.Value, entry.Key));
        var (timer, hidden, horizon) = (_pages[(range.Owner, (uint)Next())], Next(), Next());

        var visible = byTime.FindAll(field => field.At > horizon);
        if (!byTime.Order().SequenceEqual(byField.Order()) || hidden != byTime.Count - visible.Count || hidden >= fields)
            world.Fail($"after record {record.Lsn}, the parts of hash {change.Key} disagree");
        if (timer.Value is null || timer.ExpiresAt != (hidden > 0 ? horizon : visible[0].At))
            world.Fail($"after record {record.Lsn}, hash {change.Key} has no timer for its next field");
        if (change.ExpiresAt != (fields == byTime.Count ? visible[^1].At : 0))
            world.Fail($"after record {record.Lsn}, hash {change.Key} does not end with its last field");
        world.Coverage.FieldsHidden += hidden;
        return visible;

        long Next() => Varint.Read(head, ref at);

        List<(byte[] Key, byte[] Value)> NextTree()
        {
            var (_, height) = (Next(), head[at++]);
            int length = height == 0 ? (int)Next() : sizeof(uint);
            List<(byte[] Key, byte[] Value)> level = [([], head[at..(at += length)])];
            for (int depth = 0; depth <= height; depth++)
                level = [.. level.SelectMany(parent => EntriesOf(height == 0 ? parent.Value : PageAt(parent.Value)))];
            return level;
        }

        byte[] PageAt(byte[] number) => _pages[(range.Owner, BitConverter.ToUInt32(number))].Value!;
    }

    private static (long At, long Field) Timed(byte[] time, ReadOnlySpan<byte> field) =>
        (BinaryPrimitives.ReadInt64BigEndian(time), long.Parse(field, provider: null));

    private static IEnumerable<(byte[] Key, byte[] Value)> EntriesOf(byte[] page)
    {
        for (int at = 0; at < page.Length;)
        {
            var (key, value) = ((int)Varint.Read(page, ref at), (int)Varint.Read(page, ref at) / 2);
            yield return (page[at..(at += key)], page[at..(at += value)]);
        }
    }
}
