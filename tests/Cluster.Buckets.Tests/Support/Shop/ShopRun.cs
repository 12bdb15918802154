using Xunit;

namespace Cluster.Buckets.Tests.Shop;

/// <summary>Compares random operations on three collections, whose classes change back and forth, with LINQ on lists.</summary>
/// <param name="compare">By default a difference throws.</param>
internal sealed class ShopRun(int seed, CompareResults? compare = null)
{
    private readonly ShopValues _values = new(new Random(seed));
    private readonly ShopList _customers = new("Customer"), _sessions = new("Session"), _products = new("Product");

    /// <summary>Another call goes on with the same lists, such as after the store was reopened.</summary>
    public async Task RunAsync(DocumentStore store, int steps)
    {
        for (int step = 0; step < steps; step++)
        {
            var collections = CollectionsOf(store);
            if (step % 10 == 9) await CommitBatchAsync(store, collections);
            else await _values.Pick([collections[0], .. collections]).StepAsync();
        }

        foreach (var collection in CollectionsOf(store)) await collection.CheckAllAsync();
    }

    private static void AssertEqual(string what, string expected, string actual) =>
        Assert.True(expected == actual, $"{what}\nLINQ:\n{expected}\nthe store:\n{actual}");

    private IShopCollection[] CollectionsOf(DocumentStore store) =>
    [
        _values.Flag() ? Open<OldCustomer>(store, _customers) : Open<NewCustomer>(store, _customers),
        _values.Flag() ? Open<OldSession>(store, _sessions) : Open<NewSession>(store, _sessions),
        Open<Product>(store, _products),
    ];

    private IShopCollection Open<T>(DocumentStore store, ShopList list) where T : Item, new() =>
        new ShopCollection<T>(store, list, _values, compare ?? AssertEqual);

    private async Task CommitBatchAsync(DocumentStore store, IShopCollection[] collections)
    {
        var batch = store.CreateBatch();
        var effects = Array.ConvertAll(collections, collection => collection.AddTo(batch));
        if (_values.Flag())
        {
            await batch.CommitAsync();
            foreach (var effect in effects) effect();
        }
        else
        {
            _values.Pick(collections).Spoil(batch);
            var refusal = await Assert.ThrowsAsync<BucketException>(() => batch.CommitAsync());
            Assert.Equal((BucketError.UnexpectedCount, collections.Length), (refusal.Error, refusal.CommandIndex));
        }

        foreach (var collection in collections) await collection.CheckAllAsync();
    }
}
