using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

public sealed class S3RegionTests : IDisposable
{
    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory("home-");

    public void Dispose() => _home.Delete(recursive: true);

    [Theory]
    [InlineData("auto", "AWS_REGION=eu-west-1", "auto")]
    [InlineData(null, "AWS_REGION=eu-west-1 AWS_DEFAULT_REGION=eu-west-2", "eu-west-1")]
    [InlineData(null, "AWS_REGION= AWS_DEFAULT_REGION=eu-west-2", "eu-west-2")]
    [InlineData(null, "", "eu-north-1")]
    [InlineData(null, "AWS_PROFILE=backup", "ap-south-1")]
    [InlineData(null, "AWS_PROFILE=unknown", "us-east-1")]
    [InlineData(null, "AWS_REGION=eu-west-1", "us-east-1")]
    public async Task The_region_is_that_of_the_address_the_environment_the_profile_or_the_default(
        string? named, string variables, string wanted)
    {
        await File.WriteAllTextAsync(
            Path.Combine(_home.CreateSubdirectory(".aws").FullName, "config"),
            "\uFEFF[default]\r\n# region = none\r\nregion=eu-north-1\r\n[ profile  backup ]\r\nRegion = ap-south-1 ; near\r\n");
        var environment = variables.Split(' ').Select(static pair => pair.Split('=')).ToDictionary(pair => pair[0], pair => pair[^1]);
        environment["HOME"] = _home.FullName;
        using var server = new S3Imitation(new S3Vendor { Region = wanted });
        var options = server.Options with { Region = named, Environment = environment.GetValueOrDefault };
        await using var store = await S3ObjectStore.OpenAsync(options);
        Assert.Equal(StoreProtections.All, store.Protections);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("ap-south-1")]
    public async Task Without_a_region_in_the_address_the_one_that_the_server_names_is_used(string? ofEnvironment)
    {
        using var server = new S3Imitation(new S3Vendor { Region = "eu-west-1", NamesRegion = true });
        var environment = new Dictionary<string, string?> { ["HOME"] = _home.FullName, ["AWS_REGION"] = ofEnvironment };
        var options = server.Options with { Region = null, Environment = environment.GetValueOrDefault };
        await using S3ObjectStore writer = await S3ObjectStore.OpenAsync(options), reader = S3ObjectStore.OpenForReading(options);
        Assert.Equal(StoreProtections.All, writer.Protections);
        await writer.PutAsync("a", ObjectContent.FromBytes(new byte[3]), PutCondition.IfAbsent);
        Assert.Equal(3, (await reader.FindAsync("a"))?.Bytes);
    }

    [Fact]
    public async Task A_wrong_region_is_refused_with_the_remedy()
    {
        using var server = new S3Imitation(new S3Vendor { Region = "eu-west-1", NamesRegion = true });
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => S3ObjectStore.OpenAsync(server.Options));
        Assert.Contains("region=NAME", error.Message, StringComparison.Ordinal);
    }
}
