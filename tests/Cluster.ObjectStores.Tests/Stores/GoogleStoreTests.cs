using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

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
    public async Task A_small_upload_takes_one_request()
    {
        var requests = 0;
        using var server = new GoogleImitation { Fails = _ => ++requests > 1 ? 400 : null };
        await using var store = StoreAddress.Parse(server.Url()).OpenForReading(Retries);
        Assert.True((await store.PutAsync("a", ObjectContent.FromBytes([1]), PutCondition.IfAbsent)).Written);
        Assert.Equal(1, requests);
    }

    [Fact]
    public async Task An_upload_stays_below_the_endpoint_whichever_server_the_session_names()
    {
        using GoogleImitation other = new(), server = new() { SessionServer = StoreAddress.Parse(other.Url()).Location!.Endpoint };
        await using var store = StoreAddress.Parse(server.Url() + "proxy").OpenForReading(Retries);
        foreach (var bytes in new[] { new byte[HttpObjectStore.WholeBytesMax + 1], [1] })
        {
            Assert.True((await store.PutAsync("a/b", ObjectContent.FromBytes(bytes), PutCondition.None)).Written);
            Assert.Equal(("/proxy/upload/storage/v1/b/bucket/o", null), (server.LastPath, other.LastPath));
        }

        Assert.Equal([1], await ObjectTransfer.ReadAsync(store, "a/b", 1, Retries));
        Assert.Equal("/proxy/storage/v1/b/bucket/o/a%2Fb", server.LastPath);
    }

    [Theory]
    [InlineData(503, 2)]
    [InlineData(410, 9)]
    public async Task A_large_upload_survives_a_failure_of_each_chunk_and_a_dropped_session(int status, int every)
    {
        var (chunks, bytes) = (0, ArchiveSamples.Bytes(new Random(1), (4 * HttpObjectStore.WholeBytesMax) + 1));
        using var server = new GoogleImitation
        {
            Fails = request => request is { HttpMethod: "PUT", ContentLength64: > 0 } && ++chunks % every == 2 % every ? status : null,
        };
        await using var store = StoreAddress.Parse(server.Url()).OpenForReading(Retries with { Attempts = 2 });
        Assert.True((await store.PutAsync("a", ObjectContent.FromBytes(bytes), PutCondition.IfAbsent)).Written);
        Assert.Equal(status == 503 ? 9 : 7, chunks);
        Assert.Equal(SHA256.HashData(bytes), await ObjectTransfer.HashAsync(store, "a", Retries));
    }

    [Theory]
    [InlineData("PUT", 308, ObjectStoreProblem.Unavailable)]
    [InlineData("POST", 403, ObjectStoreProblem.Denied)]
    [InlineData("POST", 404, ObjectStoreProblem.Invalid)]
    public async Task An_upload_that_the_server_does_not_take_fails(string method, int status, ObjectStoreProblem problem)
    {
        using var server = new GoogleImitation { Fails = request => request.HttpMethod == method ? status : null };
        await using var store = StoreAddress.Parse(server.Url()).OpenForReading(Retries);
        var content = ObjectContent.FromBytes(new byte[method == "PUT" ? HttpObjectStore.WholeBytesMax + 1 : 1]);
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => store.PutAsync("a", content, default));
        Assert.Equal(problem, error.Problem);
    }

    [Theory]
    [InlineData(403, ObjectStoreProblem.Denied)]
    [InlineData(404, ObjectStoreProblem.NotFound)]
    [InlineData(502, ObjectStoreProblem.Unavailable)]
    public async Task A_refusal_that_is_not_JSON_counts_by_its_status(int status, ObjectStoreProblem problem)
    {
        using var server = new GoogleImitation { Fails = _ => status, FailureText = "<html>hunter2</html>" };
        await using var store = StoreAddress.Parse(server.Url()).OpenForReading(Retries);
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => store.OpenAsync("a"));
        Assert.Equal(problem, error.Problem);
        Assert.DoesNotContain("hunter2", error.ToString());
        Assert.Equal(status == 404 ? ObjectStoreProblem.Invalid : problem, (await ListingFailsAsync(store)).Problem);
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

    private protected override StoreAddress NewBucket() => StoreAddress.Parse(_server.Url());
}
