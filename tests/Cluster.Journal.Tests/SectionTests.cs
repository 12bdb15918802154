using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Copy;
using Cluster.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Cluster.Journal.Tests;

[Collection(nameof(SharedNode))]
public class SectionTests(SharedNode shared)
{
    private const string Hyperion = """
        akka.actor.serializers.hyperion = "Akka.Serialization.HyperionSerializer, Akka.Serialization.Hyperion"
        akka.actor.serialization-bindings { "System.Object" = hyperion }
        """;

    private readonly string _name = $"n{Guid.NewGuid():N}";

    [Fact]
    public async Task The_applications_serializer_holds_and_events_in_JSON_stay_readable()
    {
        string hocon = $"{Hyperion}\nakka.persistence.replicated.name = {_name}\n";
        await using var json = shared.Start(hocon + "akka.persistence.journal.replicated.serializer = json");
        await using var app = shared.Start(hocon);
        await json.PersistAsync("a", Money.Of(10));
        await app.PersistAsync("a", Money.Of(20));
        var actor = await app.RecoverAsync("a");
        Assert.Equal(["0", "20"], actor.Events.Select(one => $"{one}"));
        await actor.SaveAsync(new[] { Money.Of(30) });
        Assert.True(SameState.Holds(new[] { Money.Of(30) }, (await app.RecoverAsync("a")).Snapshot!));
        Assert.False(SameState.Holds(new[] { Money.Of(30) }, new[] { Money.Of(0) }));
    }

    [Fact]
    public async Task Each_section_has_its_own_events_snapshots_and_queries()
    {
        await using var app = shared.Start(Section("red") + Section("blue") + "akka.persistence.replicated.separate = on");
        await app.PersistAsync("a", "common");
        var red = await app.RecoverAsync("a", plugin: "red");
        await red.PersistAsync("not+split");
        await red.SaveAsync("red");
        Assert.True(await app.RecoverAsync("a", plugin: "blue") is { Snapshot: null, Highest: 0 });
        Assert.True(await app.RecoverAsync("a") is { Snapshot: null, Events: ["common"] });
        var queries = app.System.ReadJournalFor<ReplicatedReadJournal>("red.query");
        Assert.Equal("not+split", Assert.Single(await app.ListAsync(queries.CurrentAllEvents())).Event);
    }

    [Fact]
    public async Task A_section_without_a_name_has_what_release_0_3_0_stored_in_the_common_journal_and_a_separate_one_has_not()
    {
        foreach (string command in File.ReadLines(Repository.Path("tests", "fixtures", "journal-v1", "plugin.txt")))
            await shared.Node.CallAsync(command.Replace("golden", _name));
        string red = Section("red").Replace($"name = {_name}red", "timeout = 77s");
        await using var app = shared.Start($"akka.persistence.replicated.name = {_name}\n{red}{Section("blue", "separate = on")}");
        Assert.True(await app.RecoverAsync("all", plugin: "red") is { Snapshot: byte[], Events: ["two"] });
        Assert.True(await app.RecoverAsync("all", plugin: "blue") is { Snapshot: null, Highest: 0 });
        Assert.Equal(TimeSpan.FromSeconds(77), PluginSection.StoreOf(app.System, "red.journal").Settings.Timeout);
    }

    [Theory]
    [InlineData("journal", "name = other")]
    [InlineData("journal", "name = other, separate = off")]
    [InlineData("snapshot-store", "endpoints = [\"127.0.0.1:1\"]")]
    public async Task A_section_that_names_another_journal_fails_the_start_unless_it_is_separate(string kind, string settings)
    {
        string hocon = Section("red").Replace($"name = {_name}red,", "") + $"red.{kind} {{ {settings} }}";
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("test", akka => akka.AddHocon($"akka.loglevel = OFF\n{hocon}", HoconAddMode.Prepend)
            .WithReplicatedPersistence(options => options.Endpoints.Add(shared.Node.Endpoint)));
        using var host = builder.Build();
        string refusal = (await Assert.ThrowsAsync<ConfigurationException>(() => host.StartAsync())).Message;
        Assert.Contains("remove name and endpoints", refusal);
        Assert.Contains($"red.{kind}.separate = on", refusal);
        await host.Services.GetRequiredService<ActorSystem>().Terminate();

        await using var app = shared.Start(hocon);
        Assert.Equal(refusal, Assert.Throws<ConfigurationException>(() => PluginSection.StoreOf(app.System, $"red.{kind}")).Message);
    }

    [Fact]
    public async Task Queries_refuse_a_write_plugin_that_is_no_replicated_journal()
    {
        await using var app = shared.Start($"{Section("red", "separate = on")}red.query.write-plugin = akka.persistence.journal.inmem");
        var refusal = Assert.ThrowsAny<Exception>(() => app.System.ReadJournalFor<ReplicatedReadJournal>("red.query"));
        Assert.Contains("is no replicated journal", refusal.GetBaseException().Message);
    }

    [Fact]
    public async Task Each_setting_without_effect_is_named()
    {
        await using var app = shared.Start($"akka.loglevel = WARNING\n{Section("red", "separate = on, nmae = x")}");
        using var log = Inbox.Create(app.System);
        app.System.EventStream.Subscribe(log.Receiver, typeof(Akka.Event.Warning));
        await app.RecoverAsync("a", plugin: "red");
        List<string> warnings = [];
        while (warnings.Count < 2) warnings.Add($"{await log.ReceiveAsync(Client.Patience)}");
        Assert.All(["red.journal.nmae", "red.snapshot-store.nmae"],
            key => Assert.Contains(warnings, warning => warning.Contains($"{key} has no effect")));
    }

    [Fact]
    public void Collections_are_the_same_only_with_their_own_fields_and_comparers()
    {
        Assert.True(SameState.Holds(new Cart { Total = 1, Capacity = 9 }, new Cart { Total = 1 }));
        Assert.False(SameState.Holds(new Cart { Total = 1 }, new Cart()));
        Assert.False(SameState.Holds(new HashSet<string>(StringComparer.OrdinalIgnoreCase), new HashSet<string>()));
    }

    [Fact]
    public async Task Akka_Hosting_gives_the_sections_of_HOCON_and_can_leave_the_default_plugin_alone()
    {
        const string serializer = "akka.persistence.journal.red.serializer = bytes";
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("test", akka => akka.AddHocon(serializer, HoconAddMode.Prepend)
            .WithReplicatedPersistence(options => (options.IsDefaultPlugin, options.Name) = (false, _name))
            .WithReplicatedPersistence(options => options.PluginIdentifier = "red")
            .AddHocon($"akka.persistence.replicated.endpoints = [\"{shared.Node.Endpoint}\"]", HoconAddMode.Prepend));
        using var host = builder.Build();
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();
        Assert.EndsWith("inmem", Akka.Persistence.Persistence.Instance.Apply(system).JournalFor("").Path.Name);
        var hocon = ConfigurationFactory.ParseString(serializer).WithFallback(ReplicatedPersistence.PluginConfiguration("red"));
        foreach (string path in ((string[])["journal", "snapshot-store", "query.journal"]).Select(kind => $"akka.persistence.{kind}.red"))
            Assert.Equal(Lines(hocon.GetConfig(path)), Lines(system.Settings.Config.GetConfig(path)));
        var health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(4, health.Entries.Count);
        await host.StopAsync();

        static IEnumerable<string> Lines(Config section) =>
            section.AsEnumerable().Where(one => one.Key != "auto-initialize").Select(one => $"{one.Key} = {one.Value}").Order();
    }

    private string Section(string plugin, string more = "") => $$"""
        {{plugin}} {
          journal { class = "{{typeof(ReplicatedJournal).FullName}}, Cluster.Journal", name = {{_name + plugin}}, {{more}} }
          snapshot-store { class = "{{typeof(ReplicatedSnapshotStore).FullName}}, Cluster.Journal", name = {{_name + plugin}}, {{more}} }
          query { class = "{{typeof(ReadJournalProvider).FullName}}, Cluster.Journal", write-plugin = {{plugin}}.journal }
        }

        """;

    private sealed class Cart : List<int>
    {
        public decimal Total { get; init; }
    }

    public sealed class Money
    {
        private long _cents;

        public static Money Of(long cents) => new() { _cents = cents };

        public override string ToString() => $"{_cents}";
    }
}
