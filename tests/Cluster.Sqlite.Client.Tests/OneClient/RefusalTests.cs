using Cluster.Client;
using Cluster.Feed;
using Cluster.TestSupport;

namespace Cluster.Sqlite.Client.Tests.OneClient;

/// <summary>A node with TLS and users.</summary>
[Trait("Tier", "2")]
public sealed class RefusalTests : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly (string Certificate, string Key) _own = SecuredNode.NewCertificate(), _other = SecuredNode.NewCertificate();
    private ClusterNode _node = null!;

    public async Task InitializeAsync() => _node = await ClusterNode.StartAsync(options =>
    {
        options.Settings["cluster.tls.certificate"] = _folder.File("node.pem", _own.Certificate + _own.Key);
        options.Settings["cluster.tls.verify"] = "off";
        options.Settings["cluster.resp.tls"] = "on";
        options.Settings["cluster.secret"] = "a-secret-of-enough-characters";
        options.Settings["cluster.http.require-credentials"] = "on";
        options.Settings["cluster.resp.acl-file"] = _folder.File(
            "users.acl", "user default off\nuser shop on >pä;ss ~* &* +@all -@admin sqlite:shop bucket:shop feed:shop\n");
    });

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(";User=shop;Password=private")]
    [InlineData("")]
    public async Task A_wrong_or_missing_password_fails_every_kind_without_waiting_for_the_timeout(string credentials)
    {
        await using var client = NewClient(_own.Certificate, credentials);
        await RefuseAsync(client, "Check User and Password");
    }

    [Fact]
    public async Task A_certificate_of_another_authority_is_refused_until_the_file_has_its_own_too()
    {
        await using var client = NewClient(_other.Certificate, ";User=shop;Password='pä;ss'");
        await RefuseAsync(client, "not trusted");

        _folder.File("authority.pem", _other.Certificate + _own.Certificate);
        foreach (var use in UsesOf(client)) await use();

        await using var db = client.GetDatabase("wages").CreateConnection();
        var denial = await Assert.ThrowsAsync<ClusterSqliteException>(() => db.ExecuteAsync("CREATE TABLE t(v)"));
        Assert.Contains("sqlite:wages", denial.Message);
    }

    [Fact]
    public async Task An_authority_that_has_left_the_file_is_refused_from_the_next_connection_on()
    {
        await using var client = NewClient(_own.Certificate + _other.Certificate, ";User=shop;Password='pä;ss'");
        var useRedis = UsesOf(client)[0];
        await useRedis();
        _folder.File("authority.pem", _other.Certificate);
        await RefuseAsync(client, "not trusted");
    }

    [Fact]
    public async Task The_last_authorities_hold_while_their_file_is_empty_or_missing_as_in_the_middle_of_a_copy()
    {
        await using var client = NewClient(_own.Certificate, ";User=shop;Password='pä;ss'");
        string file = _folder.File("authority.pem", "");
        await using (var redis = await client.ConnectRedisAsync()) Assert.True(await redis.GetDatabase().StringSetAsync("a", 1));
        File.Delete(file);
        await using (var redis = await client.ConnectRedisAsync()) Assert.Equal(1, await redis.GetDatabase().StringGetAsync("a"));
    }

    private static Func<Task>[] UsesOf(ClusterClient client) =>
    [
        async () =>
        {
            await using var redis = await client.ConnectRedisAsync(options => options.ConnectTimeout = 600_000);
            await redis.GetDatabase().StringSetAsync("a", 1);
        },
        () => client.GetDatabase("shop").CreateCommand("CREATE TABLE t(v)").ExecuteNonQueryAsync(),
        () => client.GetDocuments("shop").Collection<Note>().InsertAsync(new()),
        () => client.GetFeed("shop").CreateAsync(),
    ];

    private static async Task RefuseAsync(ClusterClient client, string words)
    {
        foreach (var use in UsesOf(client))
        {
            var error = await Assert.ThrowsAnyAsync<Exception>(() => use().WaitAsync(TestNode.Patience));
            Assert.Contains(words, error.Message);
            Assert.DoesNotContain("private", error.ToString());
            Assert.Equal(error is FeedException ? WriteOutcome.Unknown : WriteOutcome.NotApplied, ClusterErrors.OutcomeOf(error));
        }
    }

    private ClusterClient NewClient(string authority, string credentials) => new(
        $"Hosts={_node.Endpoint}:{_node.HttpAddress.Port};Timeout=600;Authority={_folder.File("authority.pem", authority)}{credentials}");
}
