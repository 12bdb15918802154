using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Cluster.Buckets.Tests.Zoo;

namespace Cluster.Buckets.Tests.Conversion;

/// <summary>Converts the objects that earlier releases have stored under each of their mappings.</summary>
public sealed class StoredMappingTests : BucketTest
{
    [Theory]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    [InlineData("0.3.0-native")]
    public async Task Each_object_in_a_file_of_a_release_is_in_its_collection_as_it_was_stored(string release)
    {
        var bucket = OpenGolden($"zoo-{release}");
        var stored = Models.Golden().ToList();
        var types = bucket.Find().Zip(stored).ToDictionary(pair => pair.First["_id"], pair => pair.Second.Declared);
        bucket.EnsureIndex("lines.sku,home.city");
        var store = DocumentStore.For(bucket);

        await store.ConvertBucketAsync(document => types[document["_id"]]);

        object[] loaded =
        [
            .. await All<Order>(), .. await All<Pet>(), .. await All<Dog>(), .. await All<Puppy>(), .. await All<Cat>(),
            .. await All<Account>(), .. await All<Note>(), .. await All<Login>(),
        ];
        Assert.Equal(stored.Select(own => Show(own.Value)).Order(), loaded.Select(Show).Order());
        Assert.Subset(loaded.OfType<Pet>().Select(pet => pet.Id).ToHashSet(), new HashSet<long> { 100, 101, 102, 103, 104, 105 });
        Assert.Equal("lines.sku,home.city", bucket.IndexesOf(nameof(Order))[^1].Name);
        bucket.Verify();

        Task<List<T>> All<T>() where T : class => store.Collection<T>().ToListAsync();
    }

    /// <summary>For each class, the recording has a line of documents, and then one of the objects that they loaded as.</summary>
    [Theory]
    [InlineData("version1")]
    [InlineData("version2")]
    [InlineData("version2-native")]
    [InlineData("version2-of-0.3.0")]
    [InlineData("version3")]
    [InlineData("version3-native")]
    public async Task A_collection_has_the_objects_that_the_mapping_loaded(string name)
    {
        string path = Path.Combine(AppContext.BaseDirectory, "fixtures", $"{name}.txt.gz");
        using var recorded = new StreamReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        string[] lines = (await recorded.ReadToEndAsync()).Split('\n');
        var pairs = lines.Zip(lines.Skip(1)).Where(pair => pair.Second.StartsWith("[{", StringComparison.Ordinal)).ToList();
        Assert.Equal(3, pairs.Count);
        await CheckAsync<Order>(pairs[0].First, pairs[0].Second);
        await CheckAsync<Pet>(pairs[1].First, pairs[1].Second);
        await CheckAsync<Account>(pairs[2].First, pairs[2].Second);
    }

    /// <summary>The recording has the text ID for each generated id.</summary>
    private static string WithIds(string document)
    {
        var uuid = Guid.NewGuid();
        return document.Replace("\"$oid\":\"ID\"", $"\"$oid\":\"{ObjectId.GenerateNewId()}\"")
            .Replace("\"base64\":\"ID\"", $"\"base64\":\"{Convert.ToBase64String(uuid.ToByteArray(bigEndian: true))}\"")
            .Replace("\"ID\"", $"\"{uuid}\"");
    }

    private static string Show(object value) => $"{value.GetType().Name} {WithoutId(JsonSerializer.SerializeToNode(value))}";

    /// <summary>A conversion generates the unset ids, and 0.3.0 did not store an ignored member.</summary>
    private static string WithoutId(JsonNode? value)
    {
        value!.AsObject().Remove(nameof(Login.Id));
        value.AsObject().Remove(nameof(Login.Hint));
        return value.ToJsonString();
    }

    private async Task CheckAsync<T>(string documents, string objects) where T : class
    {
        var bucket = Open(typeof(T).Name);
        bucket.InsertMany(Regex.Split(documents, """ (?=\{"_id")""").Select(WithIds));
        var store = DocumentStore.For(bucket);
        await store.ConvertBucketAsync(_ => typeof(T));
        var loaded = JsonSerializer.SerializeToNode(await store.Collection<T>().ToListAsync())!.AsArray();
        Assert.Equal(JsonNode.Parse(objects)!.AsArray().Select(WithoutId).Order(), loaded.Select(WithoutId).Order());
    }
}
