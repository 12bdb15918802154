using Cluster.Buckets.Commands;
using Cluster.Buckets.Legacy;
using MongoDB.Bson;

namespace Cluster.Buckets.Client;

/// <summary>
/// The mapping of a bucket in a cluster. A client names its own with each request, once it has mapped a type.
/// Invariant: a bucket that has recorded a mapping serves no client of another, and no such client while it is partly converted.
/// </summary>
internal static class ClusterMapping
{
    /// <summary>A header, because nodes of 0.3.0 refuse an unknown argument.</summary>
    public const string Header = "Cluster-Mapping";
    public const string ConvertStep = "convert";

    private const int BytesPerStep = 2 << 20;

    /// <summary>Returns what a write of that client records. It cannot speak for documents that are already there.</summary>
    public static byte Check(Catalog catalog, Mapping client)
    {
        var (mark, own) = (catalog.Mapping, Mapping.Read(catalog.Mapping));
        if (mark == 0) return catalog.Counters.Documents > 0 ? mark : client.IsStrict ? client.Mark : (byte)client.Version;
        if (own.IsUnsettled) throw BucketException.Invalid("the bucket is partly converted; wait for ConvertAsync, or call it again");
        return own.Version == client.Version && (client.IsNative == own.IsNative || !own.IsStrict) ? mark : throw BucketException.Invalid(
            $"the bucket has Mapping = {own.Version}{(own.IsStrict ? $", NativeValues = {own.IsNative}" : "")}; "
            + "set that in BucketClientOptions, or call ConvertAsync");
    }

    /// <summary>Converts all documents before it sends any, so that one which cannot be converted changes nothing.</summary>
    public static async Task ConvertAsync(IBucketChannel channel, Conversion conversion, CancellationToken cancellation)
    {
        long lastChange = await channel.ReadAsync("status", [], cancellation).Select(own => RawBson.Decode(own)["lastChange"].ToInt64())
            .SingleOrDefaultAsync(cancellation).ConfigureAwait(false);
        var (changes, keys) = (new Queue<byte[]>(), new SortedSet<byte[]>(KeyOrder.Ascending));
        await foreach (byte[] bson in channel.ReadAsync("find", [], cancellation).ConfigureAwait(false))
        {
            var document = await conversion.OfAsync(bson).ConfigureAwait(false);
            if (!keys.Add(KeyBuffer.Encode(document[RawBson.IdName])))
                throw new BucketException(BucketError.DuplicateKey, $"two objects have the id {document[RawBson.IdName]}");
            if (!RawBson.Encode(document).SequenceEqual(bson))
                changes.Enqueue(RawBson.Encode(new() { ["id"] = RawBson.Decode(RawBson.IdOf(bson)), ["document"] = document }));
        }

        do
        {
            var some = new BsonArray();
            for (int bytes = 0; bytes < BytesPerStep && changes.TryDequeue(out byte[]? change); bytes += change.Length)
                some.Add(RawBson.Decode(change));
            var step = new BsonDocument
            {
                ["command"] = ConvertStep, ["after"] = lastChange, ["changes"] = some,
                ["native"] = conversion.Target.Mapping.IsNative, ["more"] = changes.Count > 0,
            };
            BsonArray steps = [step];
            var reply = await channel.WriteAsync("transaction", new("commands", steps), cancellation).ConfigureAwait(false);
            lastChange = reply["results"][0]["lastChange"].ToInt64();
        }
        while (changes.Count > 0);
    }

    public static Func<BucketTransaction, BsonDocument> ParseStep(BucketArguments arguments)
    {
        var (after, changes) = (arguments.Number("after"), arguments.Documents("changes").ConvertAll(own => new BucketArguments(own)));
        var mapping = new Mapping(Mapping.Newest, arguments.Flag("native")) { IsUnsettled = arguments.Flag("more") };
        return open =>
        {
            if (open.Writer.Catalog.Counters.LastChange != after)
                throw new BucketException(BucketError.UnexpectedCount, "the bucket has changed; stop its writers and convert again");
            if (Mapping.Read(open.Writer.Mapping).IsNative && !mapping.IsNative)
                throw BucketException.Invalid("the bucket has native values; convert it with nativeValues");
            open.Writer.Initialize();
            open.Writer.UseMapping(mapping.Mark);
            open.Writer.Catalog.Write(open.Pages.Meta);
            foreach (var change in changes) Conversion.Store(open, change.Required("id"), change.Document("document"));
            return new("lastChange", open.Writer.Catalog.Counters.LastChange);
        };
    }
}
