using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

[Trait("Tier", "2"), Trait("Needs", "azurite")]
public sealed class AzureStoreTests(Azurite azurite) : HttpStoreTests, IClassFixture<Azurite>
{
    [Fact]
    public async Task Each_form_of_secret_works_as_a_setting_and_as_a_variable()
    {
        var (url, sas) = (azurite.Create("secrets"), azurite.Sas("secrets", writes: true));
        foreach (var (address, variable, secret) in new[]
        {
            (url, "LITESTREAM_AZURE_ACCOUNT_KEY", azurite.Key + "\r\n"),
            (url, "LITESTREAM_AZURE_SAS_TOKEN", sas.Query),
            (url, "REPLICATE_AZURE_SAS_TOKEN", sas.Query[1..]),
            (url, "REPLICATE_AZURE_SAS_TOKEN", sas.AbsoluteUri),
            ("abs://secrets", "AZURE_STORAGE_CONNECTION_STRING", azurite.ConnectionString),
            ("abs://secrets", "AZURE_STORAGE_CONNECTION_STRING", $"BlobEndpoint={azurite.Endpoint};SharedAccessSignature={sas.Query[1..]}"),
        })
        {
            var location = StoreAddress.Parse(address).Location!;
            await using var writer = await (location with { SecretKey = secret }).OpenAsync(default);
            await using var reader = (location with { Environment = name => name == variable ? secret : null }).OpenForReading();
            var put = await writer.PutAsync("a", ObjectContent.FromBytes([1]), PutCondition.None);
            Assert.Equal(put.Tag, (await reader.FindAsync("a"))!.Tag);
            Assert.Equal(($"container {azurite.Endpoint}/secrets", StoreProtections.All), (writer.Address, writer.Protections));
        }
    }

    [Theory]
    [InlineData("hunter22", ObjectStoreProblem.Denied)]
    [InlineData("sv=2021-10-04&sr=c&sp=rwl&se=2099-01-01&sig=hunter2", ObjectStoreProblem.Denied)]
    [InlineData("hunter2!", ObjectStoreProblem.Invalid)]
    [InlineData("AccountKey=hunter2;hunter2", ObjectStoreProblem.Invalid)]
    public async Task A_wrong_secret_is_reported_without_being_quoted(string secret, ObjectStoreProblem problem)
    {
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => NewBucket().With(null, secret).OpenAsync(Retries));
        Assert.Equal(problem, error.Problem);
        Assert.DoesNotContain("hunter2", error.ToString());
    }

    private protected override StoreAddress NewBucket() =>
        StoreAddress.Parse(azurite.Create($"c{Guid.NewGuid():N}")).With(null, azurite.Key);
}
