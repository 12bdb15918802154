using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

/// <summary>Counts at a server how often a request that always fails is sent.</summary>
public sealed class RetryCountTests
{
    private static readonly RetryPolicy Retries = new() { Attempts = 6, Delay = TimeSpan.Zero, BusyDelay = TimeSpan.Zero };

    public static TheoryData<string, int> Cases
    {
        get
        {
            var cases = new TheoryData<string, int>();
            foreach (var operation in new[] { "put", "part", "download", "find", "list", "delete" })
                Array.ForEach([500, 429], status => cases.Add(operation, status));
            return cases;
        }
    }

    [Theory, MemberData(nameof(Cases))]
    public async Task A_request_to_S3_is_sent_as_often_as_the_policy_says(string operation, int status)
    {
        var requests = 0;
        using var server = new S3Imitation(new S3Vendor());
        server.Fails = request => (operation != "part" || request.HttpMethod == "PUT") && ++requests > 0 ? status : null;
        await FailAsync(Open(server), operation);
        Assert.Equal((Retries.Attempts, 0), (requests, server.OpenUploads));
    }

    [Theory, MemberData(nameof(Cases))]
    public async Task A_request_to_Google_is_sent_as_often_as_the_policy_says(string operation, int status)
    {
        var requests = 0;
        using var server = new GoogleImitation();
        server.Fails = request => (operation != "part" || request.HttpMethod == "PUT") && ++requests > 0 ? status : null;
        await FailAsync(StoreAddress.Parse(server.Url()).OpenForReading(Retries), operation);
        Assert.Equal(Retries.Attempts, requests);
    }

    [Fact]
    public async Task Throttled_attempts_count_among_those_of_a_request()
    {
        var requests = 0;
        using var server = new S3Imitation(new S3Vendor()) { Fails = _ => ++requests % 3 == 0 ? 500 : 429 };
        await FailAsync(Open(server), "download");
        Assert.Equal(Retries.Attempts, requests);
    }

    private static RetryingObjectStore Open(S3Imitation server) =>
        new(S3ObjectStore.OpenForReading(server.Options with { Retries = Retries }), Retries);

    private static async Task FailAsync(IObjectStore opened, string operation)
    {
        await using var store = opened;
        var content = ObjectContent.FromBytes(new byte[operation == "part" ? HttpObjectStore.WholeBytesMax + 1 : 1]);
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => operation switch
        {
            "put" or "part" => store.PutAsync("a", content, PutCondition.None),
            "download" => ObjectTransfer.HashAsync(store, "a", Retries),
            "find" => store.FindAsync("a"),
            "list" => store.ListAsync("").ToListAsync().AsTask(),
            _ => store.DeleteAsync("a"),
        });
        Assert.Equal(ObjectStoreProblem.Unavailable, error.Problem);
    }
}
