using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Persistence.Replicated.Client;
using Akka.Remote.Hosting;
using Cluster.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Cluster.Journal.Tests;

[Collection(nameof(SharedNode))]
public class HostingTests(SharedNode shared)
{
    [Fact, Trait("Tier", "2")]
    public async Task An_embedded_node_serves_the_plugins_and_the_lease_of_a_shard_and_the_health_checks_follow_it()
    {
        using var folder = new TemporaryFolder();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        string[] node = [$"DataDirectory={folder.Path}", "Port=0", "HttpPort=0", "RemotingPort=0", "BootstrapExpect=1"];
        builder.Services.AddJournalNode(new ConfigurationBuilder().AddCommandLine(node).Build());
        var started = new TaskCompletionSource<Recorder.Handle>(TaskCreationOptions.RunContinuationsAsynchronously);
        builder.Services.AddAkka("test", akka => akka.WithReplicatedPersistence().WithRemoting("127.0.0.1", 0).WithClustering()
            .AddHocon("akka.loglevel = OFF, akka.cluster.sharding.retry-interval = 100ms", HoconAddMode.Prepend)
            .AddHocon("akka.coordinated-shutdown.run-by-actor-system-terminate = off", HoconAddMode.Prepend)
            .WithShardRegion<Recorder>(
                "type", id => Props.Create<Recorder>(id, Recovery.Default, "", started), HashCodeMessageExtractor.Create(1, _ => "a"),
                new ShardOptions { LeaseImplementation = ReplicatedPersistence.Lease }));
        using var host = builder.Build();
        await host.StartAsync();
        var (system, health) = (host.Services.GetRequiredService<ActorSystem>(), host.Services.GetRequiredService<HealthCheckService>());
        Akka.Cluster.Cluster.Get(system).Join(Akka.Cluster.Cluster.Get(system).SelfAddress);
        // The entity can recover before its shard hands it this message, so the message must cause no reply.
        ActorRegistry.For(system).Get<Recorder>().Tell(new Action<Recorder>(_ => { }));
        Assert.True(await (await started.Task.WaitAsync(Client.Patience)).PersistAsync("x"));
        Assert.False(await LeaseProvider.Get(system).GetLease("test-shard-type-0", ReplicatedPersistence.LeaseId, "other").Acquire());
        await Client.EventuallyAsync(async () => Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync()).Status));
        await host.Services.GetRequiredService<ClusterNode>().DisposeAsync();
        Assert.Equal(3, (await health.CheckHealthAsync()).Entries.Count(entry => entry.Value.Status == HealthStatus.Unhealthy));
        await system.Terminate();
    }

    [Theory]
    [InlineData("Journal:Endpoints=host:1", "is a list")]
    [InlineData("Journal:Endpoint:0=host:1", "'Endpoint'")]
    [InlineData("Jornal:Endpoints:0=host:1", "no section")]
    public void A_mistyped_endpoint_is_refused(string setting, string cause)
    {
        var section = new ConfigurationBuilder().AddCommandLine([setting]).Build().GetSection("Journal");
        Assert.Contains(cause, Assert.ThrowsAny<Exception>(() => new ReplicatedPersistenceOptions().Bind(section)).Message);
    }

    [Fact]
    public async Task A_secured_node_needs_trust_the_password_and_the_journals_keys()
    {
        const string password = "a\"b\\c${d}#é";
        using var folder = new TemporaryFolder();
        using var key = RSA.Create(2048);
        var (request, names) = (new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1),
            new SubjectAlternativeNameBuilder());
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        string pem = Path.Combine(folder.Path, "node.pem"), acl = Path.Combine(folder.Path, "users.acl");
        File.WriteAllLines(pem, [certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        string hash = Convert.ToHexStringLower(SHA256.HashData(Request.Utf8.GetBytes(password)));
        File.WriteAllLines(acl, ["user default off", $"user shop on #{hash} ~journal:shop:* +@read +@write +@connection -@dangerous"]);
        await using var node = await ClusterNode.StartAsync(options =>
        {
            (options.Settings["cluster.tls.certificate"], options.Settings["cluster.resp.tls"]) = (pem, "on");
            (options.Settings["cluster.resp.acl-file"], options.Settings["cluster.commit-policy"]) = (acl, "local");
        });

        Assert.Equal("quorum", await TryAsync(_ => { }));
        Assert.StartsWith("WRONGPASS", await TryAsync(options => options.Password = "wrong"));
        Assert.StartsWith("NOPERM", await TryAsync(options => options.Name = "other"));
        Assert.Contains("certificate", await TryAsync(options => options.TlsAuthority = null));

        async Task<string> TryAsync(Action<ReplicatedPersistenceOptions> change)
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddAkka("test", akka => akka.WithReplicatedPersistence(options =>
            {
                options.Endpoints.Add(node.Endpoint);
                (options.Name, options.User, options.Password, options.Tls, options.TlsAuthority) = ("shop", "shop", password, true, pem);
                change(options);
            }));
            using var host = builder.Build();
            var system = host.Services.GetRequiredService<ActorSystem>();
            var failure = await Record.ExceptionAsync(async () => await (await Application.RecoverAsync(system, "a")).PersistAsync("x"));
            return failure?.Message
                ?? Request.Utf8.GetString((await Store.Of(system).RouteTo(0).CallAsync(Request.Of("CLUSTER", "POLICY"))).Bytes!);
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task Writers_and_a_query_follow_redirects_and_outlast_a_node()
    {
        await using var nodes = await ClusterNodes.StartAsync(3, options => options.Settings["cluster.routing"] = "redirect");
        await using var app = new Application(nodes.Select(node => node.Endpoint));
        var next = app.Follow(app.Queries.AllEvents());
        var actors = await Task.WhenAll(Enumerable.Range(0, 20).Select(id => app.RecoverAsync($"{id}")));
        var stop = Task.CompletedTask;
        for (int number = 1, afterStop = 0; afterStop < 3; number++, afterStop += stop.IsCompleted ? 1 : 0)
        {
            if (number == 2) stop = nodes[0].DisposeAsync().AsTask();
            await Task.WhenAll(actors.Select(actor => actor.PersistAsync("x")));
            foreach (var _ in actors) Assert.Equal(number, (await next()).SequenceNr);
        }
    }

    [Theory]
    [InlineData("endpoints", "[]")]
    [InlineData("endpoints", "[localhost]")]
    [InlineData("name", "\"a{b}\"")]
    [InlineData("tls-authority", "file")]
    [InlineData("pasword", "secret")]
    public async Task A_wrong_setting_is_named(string key, string value)
    {
        await using var app = shared.Start($"akka.persistence.replicated.{key} = {value}");
        Assert.Contains($"replicated.{key}: ", Assert.Throws<ConfigurationException>(() => Store.Of(app.System)).Message);
    }

    [Fact]
    public async Task A_script_cannot_mix_a_journal_with_its_keys() =>
        Assert.Contains("not allowed", await shared.Node.CallAsync("""EVAL "return redis.call('journal.lease', 'k', 'n', 'h', 1)" 1 k"""));
}
