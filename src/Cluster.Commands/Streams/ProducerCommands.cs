using System.Buffers.Binary;
using System.IO.Hashing;
using System.Numerics;
using Cluster.Storage.Levels;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Streams;

/// <summary>The commands on a stream's <see cref="IdempotentIds"/>, and XADD's use of them.</summary>
internal static class ProducerCommands
{
    public static readonly DataCommand[] All =
    [
        new("xcfgset", -2, FastWrite | Removes, OneKey, "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]",
            "Limits a stream's idempotent IDs.", Configure),
        new("xidmprecord", 5, FastWrite, OneKey, "key producer idempotent-id id", "Gives an entry an idempotent ID.", Record),
    ];

    /// <summary>For IDMPAUTO. The fields may have any order. Redis derives the same name, so an import keeps its meaning.</summary>
    public static ReadOnlySpan<byte> NameOfFields(scoped in CommandCall call, int firstField)
    {
        var buffer = call.Keys.RentBuffer();
        (ulong Low, ulong High) sum = default, mixed = default;
        for (int i = firstField; i < call.Count; i += 2)
        {
            buffer.Assign(call[i]);
            BinaryPrimitives.WriteInt64LittleEndian(buffer.Reserve(sizeof(long)), call[i].Length);
            buffer.Append(call[i + 1]);
            call.Keys.Spend(1 + buffer.Length / 256);
            var hash = XxHash128.HashToUInt128(buffer.Span);
            var (low, high) = ((ulong)hash, (ulong)(hash >> 64));
            sum = (sum.Low + low, sum.High + high);
            mixed = (mixed.Low ^ low, mixed.High ^ high);
        }

        buffer.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(buffer.Reserve(sizeof(ulong)), sum.Low ^ BitOperations.RotateLeft(mixed.High, 1));
        BinaryPrimitives.WriteUInt64LittleEndian(buffer.Reserve(sizeof(ulong)), sum.High ^ BitOperations.RotateLeft(mixed.Low, 1));
        return buffer.Span;
    }

    /// <summary>Counts the duplicate, if it is one.</summary>
    public static bool IsDuplicate(
        ref StoredStream stream, scoped ReadOnlySpan<byte> producer, scoped ReadOnlySpan<byte> name, out StreamId original)
    {
        if (!new IdempotentIds(stream).TryFind(producer, name, out original)) return false;
        stream.SetProducers(stream.Producers with { Duplicates = stream.Producers.Duplicates + 1 });
        return true;
    }

    public static void Remember(ref StoredStream stream, scoped IdempotentId id)
    {
        new IdempotentIds(stream).Add(id);
        stream.SetProducers(stream.Producers with { Added = stream.Producers.Added + 1 });
    }

    private static void Configure(ref CommandCall call)
    {
        call.Keys.Require(Feature.StreamOptions, "XCFGSET");
        if (!StoredStream.TryOpenExisting(ref call, 1, out var stream)) return;
        long? seconds = null, ids = null;
        for (int i = 2; i < call.Count; i += 2)
        {
            bool isValid = call.HasOption(i, "IDMP-DURATION"u8) ? TryLimit(ref call, i, ProducerState.SecondsLimit, "seconds", ref seconds)
                : call.HasOption(i, "IDMP-MAXSIZE"u8) ? TryLimit(ref call, i, ProducerState.IdsLimit, "entries", ref ids)
                : call.FailSyntax();
            if (!isValid) return;
        }

        if (call.Count == 2)
        {
            call.Fail("ERR At least one parameter must be specified"u8);
            return;
        }

        var state = stream.Producers with { Seconds = seconds ?? stream.Producers.Seconds, IdsMax = ids ?? stream.Producers.IdsMax };
        if (state != stream.Producers) stream.SetProducers(state);
        call.Reply.Ok();
    }

    private static bool TryLimit(ref CommandCall call, int index, long most, string unit, scoped ref long? limit)
    {
        string option = call.Arguments.Text(index).ToUpperInvariant();
        if (limit is not null) return call.Fail($"ERR {option} specified multiple times");
        if (!call.TryInteger(index + 1, out long value)) return false;
        limit = value;
        return (value >= 1 && value <= most) || call.Fail($"ERR {option} must be between 1 and {most} {unit}");
    }

    private static void Record(ref CommandCall call)
    {
        call.Keys.Require(Feature.StreamOptions, "XIDMPRECORD");
        if (!call.TryId(4, out var entry)) return;
        if (call[2].IsEmpty) call.Fail("ERR producer ID must be non-empty"u8);
        else if (call[3].IsEmpty) call.Fail("ERR idempotent ID must be non-empty"u8);
        else if (StoredStream.TryOpenExisting(ref call, 1, out var stream)) Record(ref call, ref stream, entry);
    }

    private static void Record(ref CommandCall call, scoped ref StoredStream stream, StreamId entry)
    {
        bool isKnown = new IdempotentIds(stream).TryFind(call[2], call[3], out var known);
        if (!call.Keys.IsReplaying && !stream.TryFind(entry, out _)) call.Fail("ERR No such message in stream"u8);
        else if (!call.Keys.IsReplaying && isKnown && known != entry)
            call.Fail("ERR IID already exists for this producer with a different stream ID"u8);
        else
        {
            if (!isKnown || known != entry) Remember(ref stream, new IdempotentId(call[2], call[3], entry));
            call.Reply.Ok();
        }
    }
}
