using System.Runtime.InteropServices;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.HyperLogLogs;
using Cluster.Commands.Streams;
using Cluster.Storage.Keys.Hashing;

namespace Cluster.Node.Import;

/// <summary>
/// A sum over the content of a value that is the same in every encoding. It leaves out what Redis does not keep equal on its own
/// replicas: the counters and idempotent IDs of streams, idle consumers, and the times and counts of deliveries.
/// </summary>
/// <param name="horizon">Fields that expire before it, in ms since 1970, are left out too.</param>
internal sealed class ValueDigest(KeyType type, long horizon) : IValueSink
{
    private static readonly ulong Secret = (ulong)Random.Shared.NextInt64();

    private ulong _sum, _elements, _group, _consumer, _last;

    public bool IsEmpty => _elements == 0 && type != KeyType.Stream;

    public ulong Sum => _sum + _last;

    /// <summary>Stands for a key in a set of many.</summary>
    public static (ulong, ulong) OfName(int database, ReadOnlySpan<byte> name) => (Hash((ulong)database, name), Hash(~0UL, name));

    public void Element(scoped ReadOnlySpan<byte> element, scoped ReadOnlySpan<byte> value, long expiresAt)
    {
        if (expiresAt != 0 && expiresAt < horizon) return;
        if (type == KeyType.String && HyperLogLogFormat.HasValidHeader(element))
        {
            byte[] registers = new byte[HyperLogLog.Registers];
            if (HyperLogLogFormat.TryMerge(element, registers)) element = registers;
        }

        _sum += Hash(Hash(type == KeyType.List ? _elements : (ulong)expiresAt, element), value);
        _elements++;
    }

    public void Entry(StreamId id, scoped ReadOnlySpan<byte> items) => _sum += Hash(Hash(0, id), items);

    public void Counters(StreamCounters counters) => _last = Hash(1, counters.Last);

    public void Group(scoped ReadOnlySpan<byte> name, StreamId last, long entriesRead)
    {
        ulong group = Hash(Hash(2, last), name);
        if (group != _group) _sum += _group = group;
    }

    public void Consumer(scoped ReadOnlySpan<byte> name, long seenAt, long activeAt) => _consumer = Hash(_group, name);

    public void Pending(StreamId id, long deliveredAt, long deliveries) => _sum += Hash(_consumer, id);

    public void Released(StreamId id, long deliveries) => _sum += Hash(_group, id);

    public void Producers(ProducerState state) { }

    public void Idempotent(scoped IdempotentId id) { }

    public static ulong Hash(ulong seed, ReadOnlySpan<byte> bytes) => SipHash.Low(Secret, seed, bytes);

    private static ulong Hash(ulong seed, StreamId id) => Hash(seed, MemoryMarshal.AsBytes([id]));
}
