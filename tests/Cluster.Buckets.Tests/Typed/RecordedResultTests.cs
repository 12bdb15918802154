using System.Globalization;
using System.IO.Compression;
using System.Text.Json;
using System.Text.RegularExpressions;
using Cluster.Buckets.Tests.Zoo;

namespace Cluster.Buckets.Tests.Typed;

/// <summary>
/// The typed calls of a bucket are frozen. tests/fixtures/bucket-mappings has what release 0.5.0 stored, sent and returned for the zoo
/// under each mapping, so the lines that this class writes must not change.
/// </summary>
public sealed partial class RecordedResultTests : BucketTest
{
    [Theory]
    [InlineData("version1", BucketMapping.Version1, false, false)]
    [InlineData("version2", BucketMapping.Version2, false, false)]
    [InlineData("version2-native", BucketMapping.Version2, true, false)]
    [InlineData("version2-of-0.3.0", BucketMapping.Version2, false, true)]
    [InlineData("version3", BucketMapping.Version3, false, false)]
    [InlineData("version3-native", BucketMapping.Version3, true, false)]
    public void A_mapping_stores_sends_and_returns_what_was_recorded(string name, BucketMapping mapping, bool isNative, bool isOf030)
    {
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        var options = Manual with { Mapping = mapping, NativeValues = isNative, ResultsOf030 = isOf030 };
        var random = new Random(1);
        var lines = Record(options, ZooRun.Orders(null!, random), random)
            .Concat(Record(options, ZooRun.Pets(null!, random), random))
            .Concat(Record(options, ZooRun.Accounts(null!, random), random));
        string[] results = [.. lines.Select(line => GeneratedId().Replace(line, "ID"))];
        string path = Path.Combine(AppContext.BaseDirectory, "fixtures", $"{name}.txt.gz");
        using var recorded = new StreamReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        Assert.Equal(recorded.ReadToEnd().Split('\n'), results);
    }

    private static IEnumerable<string> Record<T>(BucketOptions options, Species<T> species, Random random) where T : class
    {
        using var bucket = Bucket.Open(Bucket.InMemory, options);
        for (int i = 0; i < 10; i++)
        {
            var value = species.Create(random);
            var id = bucket.Insert(value);
            if (species.Age is not null && i % 3 == 0) bucket.Update(BucketQuery.ById(id), species.Age(value));
        }

        yield return Stored();
        yield return JsonSerializer.Serialize(bucket.Find<T>());
        foreach (var index in species.Indexes) yield return Outcome(() => bucket.FieldOf(index));
        foreach (var filter in species.Filters(1, "ada").Where(filter => !OfThisMachine().IsMatch($"{filter}")))
            yield return Outcome(() => Run(bucket.Where(filter)));
        foreach (var key in species.Keys.Except([species.Id]))
            yield return Outcome(() => Run(bucket.Where<T>(_ => true).OrderByDescending(key)));
        foreach (var (update, _) in species.Updates(2, "bo"))
            yield return Outcome(() => $"{bucket.Update(bucket.Where<T>(_ => true), update)} {Stored()}");
        foreach (var id in Ids(new())) yield return Outcome(() => $"{bucket.Replace(id, bucket.Get<T>(id))} {bucket.Get<string>(id)}");

        string Stored() => string.Join(' ', bucket.Find<string>());

        List<BsonValue> Ids(BucketQuery query) => [.. bucket.Find(query).Select(document => document["_id"])];

        string Run(BucketQuery query) =>
            $"{JsonText.Of(query.Filter)} {query.Sort} {string.Join(',', Ids(query).Select(id => Ids(new()).IndexOf(id)))}";
    }

    private static string Outcome(Func<string> call)
    {
        try
        {
            return call();
        }
        catch (BucketException e)
        {
            return $"{e.Error}: {e.Message}";
        }
    }

    /// <summary>A UUID as binary data, or as text; an ObjectId. The empty ones count too.</summary>
    [GeneratedRegex("[A-Za-z0-9+/]{22}==|[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-f]{24}")]
    private static partial Regex GeneratedId();

    /// <summary>Their programs depend on the time zone, or on whether the machine has cultures.</summary>
    [GeneratedRegex(@"ToLocalTime|CultureIgnoreCase|CompareTo|Compare\(o.Name")]
    private static partial Regex OfThisMachine();
}
