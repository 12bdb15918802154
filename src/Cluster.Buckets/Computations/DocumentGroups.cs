using Cluster.Platform.Memory;
using MongoDB.Bson;

namespace Cluster.Buckets.Computations;

/// <summary>
/// The argument <c>group</c> of a find (docs/formats/bucket-computation.md). A computed value has lost the zone of a date and the type of
/// an enum. So the reply has no keys, minimums or maximums, but the documents from which the client computes them.
/// </summary>
internal sealed class DocumentGroups
{
    public const string Argument = "group", Keys = "keys", Totals = "totals", Checks = "checks", First = "first";

    private const int ProgramsMax = 64;
    private const long BytesMax = 64 << 20;

    private readonly Filter _checks;
    private readonly int _keyCount;
    private readonly TotalKind[] _kinds;

    /// <summary>Those of the keys, and then those of the totals.</summary>
    private readonly Computation[] _programs;

    public DocumentGroups(BsonDocument group)
    {
        if (group.GetValue(Keys, null) is not BsonArray keys || group.GetValue(Totals, null) is not BsonArray totals
            || keys.Count + totals.Count > ProgramsMax)
            throw BucketException.Invalid($"\"{Argument}\" needs the arrays {Keys} and {Totals}, with at most {ProgramsMax} programs");
        var filters = new FilterParser();
        _checks = filters.Parse(JsonInput.AsDocument(group.GetValue(Checks, new BsonDocument()), Checks));
        _keyCount = keys.Count;
        _kinds = [.. totals.Select(KindOf)];
        _programs = [.. keys.Concat(totals.Select(total => total[1])).Select(program => new Computation(program, filters))];
    }

    /// <summary>Yields nothing before it has read all matches, so a refusal never cuts the reply.</summary>
    public IEnumerable<byte[]> Of(IEnumerable<byte[]> matches)
    {
        using var lease = new MemoryLease(MemoryBudget.OfProcess);
        var groups = new Groups<byte[]>(_kinds);
        object?[] values = new object?[_programs.Length];
        foreach (byte[] match in matches)
        {
            if (!_checks.Matches(RawValue.Document(match))) throw BucketException.Invalid($"a document fails the {Checks}");
            long bytes = match.Length + Compute(RawBson.Decode(match), values);
            groups.Add(match, KeyOf(values.AsSpan(.._keyCount)), values.AsSpan(_keyCount..), bytes);
            if (groups.Bytes > BytesMax || !lease.TryCover(groups.Bytes))
                throw BucketException.Invalid($"the groups exceed {BytesMax >> 20} MiB or the free memory");
        }

        foreach (var (first, totals) in groups.All)
            yield return RawBson.Encode(new() { [First] = RawBson.Decode(first!), [Totals] = new BsonArray(totals.Select(Store)) });
    }

    private static TotalKind KindOf(BsonValue total) =>
        total is BsonArray and [BsonString { Value: "Sum" or "Min" or "Max" } name, _]
            ? Enum.Parse<TotalKind>(name.Value)
            : throw BucketException.Invalid("a total is an array of Sum, Min or Max, and a program");

    /// <summary>Tuples are equal if their parts are.</summary>
    private static object? KeyOf(ReadOnlySpan<object?> parts) => parts switch
    {
        [] => null,
        [var only] => only,
        _ => (parts[0], KeyOf(parts[1..])),
    };

    private static BsonArray Store(Total<byte[]> total) =>
        [total.Count, total.Item is { } document ? RawBson.Decode(document) : Scalars.Store(total.Value)];

    /// <summary>Returns the bytes of the texts among the values.</summary>
    private long Compute(BsonValue document, object?[] values)
    {
        long bytes = 0;
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = _programs[i].ValueOf(document);
            if (values[i] is string text) bytes += sizeof(char) * text.Length;
            else if (values[i] is not (null or ValueType)) throw BucketException.Invalid("a key or a total needs a single value");
        }

        return bytes;
    }
}
