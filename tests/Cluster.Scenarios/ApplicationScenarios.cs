using Cluster.Scenarios.Applications;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// Software written for Redis, all at once on three nodes. Each application writes through the first node, and reads or runs its jobs
/// through the second.
/// </summary>
[Trait("Tier", "3"), Trait("Needs", "applications")]
public sealed class ApplicationScenarios(ITestOutputHelper output) : IDisposable
{
    private const int NumbersPerFault = 100_000;

    private readonly List<Episode> _episodes = [];
    private ApplicationProcess[] _programs = [];
    private ThreeNodes _cluster = null!;
    private int _faults;

    private Member Writers => _cluster.All[0];

    private Member Readers => _cluster.All[1];

    private Member Third => _cluster.All[2];

    [Fact]
    public Task On_one_shard_applications_lose_and_repeat_nothing_when_the_leader_is_killed_and_outlive_their_own_node() =>
        RunAsync(shards: 1, "standalone", Application.Selected, async () =>
        {
            for (int round = 0; round < 3; round++)
            {
                await KillAsync("the leader dies", victim: Third, leader: Third, keepsConnections: true);
                await KillAsync("the readers' node dies as leader", victim: Readers, leader: Readers);
                if (!Scale.Long) break;
                await KillAsync("the readers' node dies", victim: Readers, leader: Third);
                await KillAsync("the writers' node dies as leader", victim: Writers, leader: Writers);
            }

            // Last, because it is a FLUSHDB.
            if (Array.Find(_programs, program => program.Application == Application.Django) is not { } django) return;
            Assert.Equal((true, "item-0"), await django.AskAsync("get", 0));
            Assert.True((await django.AskAsync("clear", 0)).IsOk);
            Assert.Equal((true, ""), await django.AskAsync("get", 0));
        });

    [Fact]
    public Task On_three_shards_cluster_clients_keep_their_promises_when_a_leader_is_killed() =>
        RunAsync(shards: 3, "cluster", [.. Application.Selected.Where(application => application.KnowsClusters)], async () =>
        {
            // A cluster client is connected to every leader. The second shard holds both queues and the key ring.
            foreach (var victim in Scale.Long ? _cluster.All : [Readers]) await KillAsync($"{victim.Name} dies", victim, leader: null);
        });

    [Fact]
    public Task On_numbered_databases_of_three_shards_job_queues_lose_and_repeat_nothing_when_the_leader_is_killed() =>
        RunAsync(shards: 3, "cluster", Application.OnNumberedDatabases, async () =>
        {
            await KillAsync("the leader dies", victim: Third, leader: Third, keepsConnections: true);
            using var client = Writers.Connect();
            string keyspace = (await client.AnswerAsync("INFO", "keyspace")).Text;
            Assert.Equal(["db1", "db2", "db3"], keyspace.Split('\n').Where(line => line.Contains(':')).Select(line => line.Split(':')[0]));
        });

    [Fact]
    public Task On_a_spread_database_applications_lose_nothing_that_they_have_accepted()
    {
        var chosen = Application.Selected.Where(one => one.Name.Split(' ')[0] is "Dramatiq" or "Laravel" or "Rails" or "Hangfire");
        return RunAsync(shards: 3, "cluster", [.. chosen], worksAtFirst: false, faults: async () =>
        {
            var episodes = Begin("the database is spread", keepsConnections: false);
            output.WriteLine(string.Join('\n', await Task.WhenAll(episodes.Select(episode => episode.OfferAsync(60)))));
            // A job that no worker could take must still be in its queue, and so runs once the shards are joined.
            using var client = Writers.Connect();
            Assert.DoesNotMatch("^-", $"{await client.AnswerAsync("CLUSTER", "RESHARD", "1")}");
            await Poll.UntilAsync("the shards are joined", async () =>
                $"{await client.AnswerAsync("SUNION", "a", "b", "c")}" is ['-', ..] refusal ? refusal : null, Poll.Seldom);
            await Task.WhenAll(episodes.Select(episode => episode.SettleAsync()));
        });
    }

    public void Dispose()
    {
        foreach (var program in _programs) program.Dispose();
        _cluster?.Dispose();
    }

    private async Task RunAsync(int shards, string identity, Application[] applications, Func<Task> faults, bool worksAtFirst = true)
    {
        // The applications keep the machine busy. That must cause neither an election nor a timeout.
        _cluster = new ThreeNodes(
            $"cluster.shards={shards}", $"cluster.identity={identity}", "cluster.balance-leaders-after=0", "cluster.election-timeout=3s",
            "cluster.write-timeout=20s", "cluster.down-after=60s");
        try
        {
            await _cluster.StartAsync();
            await _cluster.IsWholeAsync();
            await LeadAsync(null);
            string[] arguments = [$"{Writers.RespPort}", $"{Readers.RespPort}", identity];
            _programs = [.. applications.Select(application => new ApplicationProcess(application, arguments))];
            if (worksAtFirst) await Task.WhenAll(Begin("nothing fails", keepsConnections: true).Select(episode => episode.SettleAsync()));
            await faults();
            _episodes.ForEach(episode => episode.Check());
        }
        catch
        {
            output.WriteLine(string.Join("\n\n", [_cluster.Logs(), .. _programs.Select(program => program.Log.Tail())]));
            throw;
        }
        finally
        {
            output.WriteLine(string.Join('\n', _episodes));
        }
    }

    private Episode[] Begin(string fault, bool keepsConnections)
    {
        int first = NumbersPerFault * _faults++;
        Episode[] episodes = [.. _programs.Select(program => new Episode(program, fault, first, keepsConnections))];
        _episodes.AddRange(episodes);
        return episodes;
    }

    /// <summary>Moves all shards to one leader. Without one, each node gets a shard.</summary>
    private async Task LeadAsync(Member? leader)
    {
        using var client = Writers.Connect();
        await Poll.UntilAsync("the leaders are in place", async () =>
        {
            foreach (var shard in (await Writers.TopologyAsync()).Shards)
            {
                string wanted = (leader ?? _cluster.All[shard.Shard]).Name;
                if (shard.Leader != wanted) return $"{await client.AnswerAsync("CLUSTER", "TRANSFER", $"{shard.Shard}", wanted)}";
            }

            return null;
        }, Poll.Seldom);
    }

    private async Task KillAsync(string fault, Member victim, Member? leader, bool keepsConnections = false)
    {
        await LeadAsync(leader);
        var episodes = Begin(fault, keepsConnections);
        Task AllAcceptMoreAsync() => Task.WhenAll(episodes.Select(episode => episode.AcceptsMoreAsync()));
        async Task StrikeAsync()
        {
            await AllAcceptMoreAsync();
            await victim.KillAsync();
            await _cluster.IsLedByTheLivingAsync();
            if (victim != Writers) await AllAcceptMoreAsync();
            await victim.StartAsync();
            await _cluster.IsWholeUnderLoadAsync();
            await AllAcceptMoreAsync();
        }

        var striking = StrikeAsync();
        await Task.WhenAll([.. episodes.Select(episode => episode.PutUntilAsync(striking)), striking]);
        await Task.WhenAll(episodes.Select(episode => episode.SettleAsync()));
    }
}
