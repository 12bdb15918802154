using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// An update of a collection calls no setter, but each later load does. If that changed the value, filters would see another one than the
/// object has. So the update is first tried on a sample document, which must load as it is. A member without such code needs no trial.
/// </summary>
internal static class UpdateTrial
{
    /// <summary>Elements in no order, which a setter that sorts, cuts or changes a list would alter.</summary>
    private static readonly object[] Extremes =
    [
        int.MinValue, int.MaxValue, 0, long.MinValue, long.MaxValue, 0L, uint.MaxValue, 0u, ulong.MaxValue, 0ul, -1e30f, 1e30f, 0.123456f,
        0f, -1e300, 1e300, 0.123456789012, 0d, -1e20m, 1e20m, 0.123456789012m, 0m, "", " a B ", new string('x', 5000), true, false,
    ];

    /// <summary>For an update that stores this value.</summary>
    public static void Check(StoredMember member, BsonValue value)
    {
        if (!NeedsTrial(member) || Run(member, value) is not { } rejection) return;
        throw new BucketException(BucketError.InvalidInput, $"{member.Path} would not load with it: {rejection.Message}", rejection);
    }

    /// <summary>For a list that gets these elements. A second trial, with more in no order, shows code that sorts or cuts it.</summary>
    public static void CheckAdded(StoredMember list, BsonArray added)
    {
        if (!NeedsTrial(list)) return;
        Run(list, added);
        if (!list.IsSet) Run(list, new BsonArray([.. added, .. ExtremesOf(list.Element), .. added]));
    }

    /// <summary>For a list that loses elements, and may be left empty.</summary>
    public static void CheckRemoved(StoredMember list)
    {
        if (NeedsTrial(list)) Run(list, new BsonArray());
    }

    private static BsonArray ExtremesOf(StoredMember member) => member.Store(Extremes.Where(member.ValueType.IsInstanceOfType));

    public static bool NeedsTrial(StoredMember member) => Array.Exists(member.Steps, HasCode);

    /// <summary>The code of any member of the owner may read this one, or set it.</summary>
    private static bool HasCode(StoredMember step) =>
        step.Property is not null && step.Parent!.Members.Any(member => LoadingCode.Runs(step.Parent.Contract, member.Property!));

    /// <summary>Fails if the load changes a value. Returns the exception if the load rejects one.</summary>
    private static Exception? Run(StoredMember member, BsonValue value)
    {
        var steps = member.Steps;
        foreach (var step in steps[Array.FindIndex(steps, HasCode)..].Reverse())
        {
            if (step.Property is null)
            {
                value = step.Parent!.Kind == JsonTypeInfoKind.Enumerable ? new BsonArray { value } : new BsonDocument(step.Name, value);
                continue;
            }

            var owner = step.Parent!.Contract;
            if (SampleOf(owner) is not { } sample)
            {
                if (!Array.Exists(steps, own => own.Property is not null && LoadingCode.MayChange(own.Parent!.Contract, own.Property)))
                    return null;
                throw Refusal(member, $"no trial can show what the code of {owner.Type.Name} makes of it");
            }

            var document = sample.Set(step.Property.Name, value);
            if (!TryReload(document, owner, out var loaded, out var rejection)) return rejection;
            if (Contracts.Differences(Unordered(document, step), Unordered(loaded, step)).FirstOrDefault() is { } path)
                throw Refusal(member, $"a setter or constructor would change {owner.Type.Name}{path} at each load");
            value = Marked(document, step.Parent);
        }

        return null;
    }

    /// <summary>A set may load its elements in another order.</summary>
    private static BsonDocument Unordered(BsonDocument document, StoredMember step) =>
        step.IsSet && document.GetValue(step.Property!.Name, null) is BsonArray items
            ? new BsonDocument(document.Elements).Set(step.Property.Name, new BsonArray(items.Distinct().Order()))
            : document;

    /// <summary>A subclass is stored with its name first.</summary>
    private static BsonDocument Marked(BsonDocument document, StoredMember place)
    {
        if (place.Cast is { Own: { } kind } marker && !document.Contains(marker.Name)) document.InsertAt(0, new(marker.Name, kind));
        return document;
    }

    /// <summary>A document that loads as it is; null if the constructor takes none of the sample values.</summary>
    private static BsonDocument? SampleOf(JsonTypeInfo declared)
    {
        foreach (var kind in Initializers.KindsOf(declared))
        {
            try
            {
                if (Initializers.Create(kind, own: null, sample: 1) is not { } owner) continue;
                if (TryReload(Contracts.Serialize(owner, declared), declared, out var settled, out _)) return settled;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The application's constructor or getter refuses these values, in whichever way it likes. Another subclass may not.
            }
        }

        return null;
    }

    private static bool TryReload(BsonDocument document, JsonTypeInfo type, out BsonDocument loaded, out Exception? rejection)
    {
        try
        {
            loaded = Contracts.Serialize(Contracts.Read(RawBson.Encode(document), type.Type), type);
            rejection = null;
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            loaded = document;
            rejection = e.GetBaseException();
            return false;
        }
    }

    private static BucketException Refusal(StoredMember member, string reason) =>
        BucketException.Invalid($"cannot update {member.Path} in the store: {reason}; load the object and use ReplaceAsync");
}
