using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.Storage.Tests.Archive.Stores;

public sealed class GoogleStoreTests : HttpStoreTests, IDisposable
{
    private readonly GoogleImitation _server = new() { IsOverloaded = true };
    private readonly string _keyFile = Path.GetTempFileName();

    public void Dispose()
    {
        _server.Dispose();
        File.Delete(_keyFile);
    }

    [Fact]
    public async Task A_server_that_ignores_conditions_is_detected()
    {
        using var server = new GoogleImitation { IgnoresConditions = true };
        await using var store = await StoreAddress.Parse(server.Url()).OpenAsync(Retries);
        Assert.Equal(StoreProtections.All with { Creates = false, Replaces = false }, store.Protections);
        Assert.Null(server.LastAuthorization);
    }

    [Fact]
    public async Task A_key_file_signs_the_requests_and_a_damaged_one_is_not_quoted()
    {
        await using var store = StoreAddress.Parse($"{_server.Url()}&credentials={_keyFile}").OpenForReading(Retries);
        File.WriteAllText(_keyFile, """{ "type": "hunter2" }""");
        var error = await ListingFailsAsync(store);
        Assert.Contains(_keyFile, error.Message);
        Assert.DoesNotContain("hunter2", error.ToString());

        using var key = RSA.Create(2048);
        File.WriteAllText(_keyFile, new JsonObject
        {
            ["type"] = "service_account", ["client_email"] = "backup@localhost", ["private_key"] = key.ExportPkcs8PrivateKeyPem(),
            ["token_uri"] = NewBucket().Location!.Endpoint!.AbsoluteUri,
        }.ToJsonString(), Encoding.UTF8);
        Assert.Null(await store.FindAsync("a"));
        var token = _server.LastAuthorization!["Bearer ".Length..].Split('.');
        Assert.Equal("backup@localhost", (string?)JsonNode.Parse(Base64Url.DecodeFromChars(token[1]))!["iss"]);
        Assert.True(key.VerifyData(Encoding.ASCII.GetBytes($"{token[0]}.{token[1]}"), Base64Url.DecodeFromChars(token[2]),
            HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1));
    }

    [Fact]
    public async Task The_machines_credentials_are_looked_for_again_after_a_failure()
    {
        using var metadata = new HttpListener();
        var endpoint = S3Proxy.FreeEndpoint();
        metadata.Prefixes.Add(endpoint.ToString());
        metadata.Start();
        var environment = new Dictionary<string, string> { ["GCE_METADATA_HOST"] = endpoint.Authority };
        var tokens = new GoogleTokens(null, NewBucket().Location! with { Environment = environment.GetValueOrDefault });

        var refused = tokens.GetAsync(default);
        await AnswerAsync(404, "no such account");
        Assert.Contains("no Google credentials", (await Assert.ThrowsAsync<ObjectStoreException>(() => refused)).Message);
        var issued = tokens.GetAsync(default);
        await AnswerAsync(200, """{ "access_token": "token", "expires_in": 3600, "token_type": "Bearer" }""");
        Assert.Equal("token", await issued);

        async Task AnswerAsync(int status, string body)
        {
            var response = (await metadata.GetContextAsync()).Response;
            response.StatusCode = status;
            response.Close(Encoding.UTF8.GetBytes(body), willBlock: true);
        }
    }

    protected override StoreAddress NewBucket() => StoreAddress.Parse(_server.Url());
}
