using Cluster.Buckets.Client;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// An update of a class whose load runs its own code. Only that code knows which values it takes, so the client first applies the update
/// to the matches and loads each result. A computed step then carries the range of values that have loaded. If another writer has moved a
/// document out of that range meanwhile, the store refuses the update, and the client checks again.
/// </summary>
/// <param name="query">The arguments that find the matches.</param>
/// <param name="members">The changed ones.</param>
internal sealed class ResultCheck(ObjectForm form, BsonDocument query, BsonDocument update, List<StoredMember> members)
{
    /// <summary>The store's refusal of a value outside its range.</summary>
    public const string Outdated = "other writers keep changing the documents of the update";

    /// <summary>A range is widened in steps of 1, 4, 16 and so on, up to these. Other writers must not outrun it.</summary>
    private const long LengthStepMax = 1L << 20, NumberStepMax = 1L << 60;

    public IAsyncEnumerable<byte[]> ReadMatchesAsync(IBucketChannel store, CancellationToken cancellation) =>
        store.ReadAsync("find", query, cancellation);

    /// <summary>The arguments that find the matches after the first ones.</summary>
    public BsonDocument MatchesAfter(int count)
    {
        var rest = new BsonDocument(query.Elements).Set("offset", query.GetValue("offset", 0).ToInt64() + count);
        return query.TryGetValue("limit", out var limit) ? rest.Set("limit", limit.ToInt64() - count) : rest;
    }

    /// <summary>Returns the update with its ranges.</summary>
    /// <param name="widens">Try values around the ranges too, because other writers are at work.</param>
    public async Task<BsonDocument> RunAsync(IAsyncEnumerable<byte[]> matches, bool widens)
    {
        var change = new DocumentUpdate(update, default) { Takeovers = new(query["filter"].AsBsonDocument) };
        var computed = members.FindAll(member => member.ValueType != typeof(bool) && ProgramOf(update, member) is not null);
        var ends = computed.ConvertAll(_ => (Low: (BsonDocument?)null, High: (BsonDocument?)null));
        await foreach (byte[] bson in matches.ConfigureAwait(false))
        {
            var result = change.Takeovers.Apply(change.Apply(RawBson.Decode(bson)));
            if (FaultsOf(result) is [_, ..] faults) RefuseNew(faults, change.Takeovers.Apply(RawBson.Decode(bson)));
            foreach (var (i, member) in computed.Index())
            {
                if (MeasureOf(result, member) is not { } measure) continue;
                var (low, high) = ends[i];
                ends[i] = (low is null || measure < MeasureOf(low, member) ? result : low,
                    high is null || measure > MeasureOf(high, member) ? result : high);
            }
        }

        var bounded = update.DeepClone().AsBsonDocument;
        foreach (var (member, (low, high)) in computed.Zip(ends))
        {
            var strict = ProgramOf(bounded, member)!;
            BsonArray isOutside = low is null
                ? HasMeasure(member, strict[1])
                : IsOutside(member, strict[1], Widened(low, member, widens ? -1 : 0), Widened(high!, member, widens ? 1 : 0));
            strict[1] = new BsonArray { "if", isOutside, TypedComputation.Refusal(Outdated), strict[1] };
        }

        return bounded;
    }

    private static BsonArray? ProgramOf(BsonDocument update, StoredMember member) =>
        new[] { "$set", member.Path, Computation.Operator }.Aggregate((BsonValue?)update, DocumentUpdate.Child) as BsonArray;

    private static BsonValue? ValueOf(BsonDocument document, StoredMember member) =>
        member.Path.Split('.').Aggregate((BsonValue?)document, DocumentUpdate.Child);

    /// <summary>A number, or the length of a text.</summary>
    private static BsonValue? MeasureOf(BsonDocument document, StoredMember member) => ValueOf(document, member) switch
    {
        BsonString text => text.Value.Length,
        { IsNumeric: true } number and not BsonDouble { Value: double.NaN } => number,
        _ => null,
    };

    /// <summary>Null and NaN have none. Only NaN differs from itself.</summary>
    private static BsonArray HasMeasure(StoredMember member, BsonValue program)
    {
        BsonArray hasValue = ["NotEqual", program, TypedComputation.Null];
        if (member.ValueType != typeof(double) && member.ValueType != typeof(float)) return hasValue;
        return ["if", new BsonArray { "Equal", program, program }, hasValue, new BsonArray { "value", nameof(Boolean), false }];
    }

    private static BsonArray IsOutside(StoredMember member, BsonValue program, BsonValue low, BsonValue high)
    {
        bool isText = member.Type == typeof(string);
        string type = isText ? nameof(Int32) : TypedComputation.NameOf(member.Type)!;
        var measure = isText ? new BsonArray { "Length", program } : program;
        return ["if", Test("LessThan", low), new BsonArray { "value", nameof(Boolean), true }, Test("GreaterThan", high)];

        BsonArray Test(string relation, BsonValue bound) => [relation, measure, new BsonArray { "value", type, bound }];
    }

    /// <summary>The last measure in that direction up to which the document has loaded.</summary>
    private BsonValue Widened(BsonDocument end, StoredMember member, int direction)
    {
        var last = MeasureOf(end, member)!;
        var trial = end.DeepClone().AsBsonDocument;
        var known = direction == 0 ? [] : FaultsOf(end);
        long stepMax = ValueOf(end, member) is BsonString ? LengthStepMax : NumberStepMax;
        for (long step = 1; direction != 0 && step <= stepMax; step *= 4)
        {
            var value = ValueOf(end, member)!;
            if (value is BsonString { Value: var text })
                value = direction > 0 ? text.PadRight(text.Length + (int)step, 'x') : text[..Math.Max(0, text.Length - (int)step)];
            else if (value is BsonInt64 { Value: < long.MinValue / 2 or > long.MaxValue / 2 }) break;
            else value = UpdateExpressions.Add(value, step <= int.MaxValue ? (BsonValue)(int)step : step, direction);
            DocumentUpdate.Set(trial, new FieldPath(member.Path), value);
            if (FaultsOf(trial).Except(known).Any()) break;
            last = MeasureOf(trial, member)!;
        }

        return last;
    }

    /// <summary>A fault that the document has had before is not the update's. One that did not load may even be mended by it.</summary>
    private void RefuseNew(List<Fault> faults, BsonDocument before)
    {
        var known = FaultsOf(before);
        if (known.Exists(fault => fault.Path is null) || faults.Except(known).FirstOrDefault() is not { } added) return;
        var id = before[RawBson.IdName];
        string names = string.Join(", ", members.Select(member => member.Path));
        string reason = added.Path is null
            ? $"would not load: {added.Rejection}"
            : $"would load with another value in {added.Path[1..]}; load the object and use ReplaceAsync";
        throw new BucketException(BucketError.InvalidInput, $"after the update of {names}, the document {id} {reason}") { DocumentId = id };
    }

    private List<Fault> FaultsOf(BsonDocument document)
    {
        try
        {
            var loaded = form.Serialize(form.Read(RawBson.Encode(document)));
            StoredTypes.Restore(loaded, document);
            // A set may load its elements in another order.
            var paths = Contracts.Differences(document, loaded)
                .Where(path => !members.Exists(member => member.IsSet && path.EndsWith($".{member.Name}", StringComparison.Ordinal)));
            return [.. paths.Select(path => new Fault(path, null))];
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            return [new(null, e.GetBaseException().Message)];
        }
    }

    /// <param name="Path">Of a value that loads as another; null if the document does not load.</param>
    private sealed record Fault(string? Path, string? Rejection);
}
