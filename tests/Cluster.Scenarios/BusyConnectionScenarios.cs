using Cluster.Scenarios.Applications;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Libraries with their default options, whose connections always have reads and writes in flight.</summary>
[Trait("Tier", "3"), Trait("Needs", "clients bee_queue")]
public sealed class BusyConnectionScenarios(ITestOutputHelper output) : IDisposable
{
    private const int CallsPerStep = 50;

    private static readonly int Kills = Scale.Long ? 30 : 3;

    // The programs keep the machine busy. That must cause no timeout.
    private readonly ThreeNodes _cluster = new("cluster.balance-leaders-after=0", "cluster.write-timeout=15s", "cluster.down-after=60s");

    private ApplicationProcess[] _programs = [];

    private Member Own => _cluster.All[0];

    [Fact, Trait("Guarantee", "G18"), Trait("Guarantee", "G29")]
    public async Task No_call_fails_while_the_leader_is_killed_and_the_other_nodes_restart()
    {
        await _cluster.StartHealthyAsync();
        _programs = [.. Application.Busy.Select(application => new ApplicationProcess(application, $"{Own.RespPort}"))];
        var faults = StrikeAsync();
        await Task.WhenAll(faults, SendPipelinesAsync(faults));

        foreach (var program in _programs)
            output.WriteLine($"{program.Application.Name}: {(await program.AskAsync("finish", 0)).Text} acknowledged, {Kills} kills");
        AssertNoFailure();
    }

    public void Dispose()
    {
        foreach (var program in _programs) program.Dispose();
        _cluster.Dispose();
    }

    private async Task StrikeAsync()
    {
        var others = _cluster.Except(Own);
        for (int kill = 0; kill < Kills; kill++)
        {
            var leader = others[kill % others.Length];
            await LeadAsync(leader);
            await leader.KillAsync();
            await _cluster.IsLedByTheLivingAsync();
            await AllGoOnAsync();
            await leader.StartAsync();
            await _cluster.IsWholeUnderLoadAsync();
        }

        foreach (var leader in others)
        {
            await LeadAsync(leader);
            await Own.RunAsync($"restart {leader.Name}");
        }

        await AllGoOnAsync();
    }

    /// <summary>Those of the life run.</summary>
    private async Task SendPipelinesAsync(Task faults)
    {
        using var client = Own.Connect();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        for (int number = 0; !faults.IsCompleted && await timer.WaitForNextTickAsync(); number++)
            Assert.Null(await MixedPipeline.RunAsync(client, "mixed", number));
    }

    private async Task LeadAsync(Member leader)
    {
        using var client = Own.Connect();
        await Poll.UntilAsync($"{leader.Name} leads", async () =>
            await client.AnswerAsync("CLUSTER", "TRANSFER", "0", leader.Name) is { IsOk: false } refusal ? $"{refusal}" : null);
        await AllGoOnAsync();
    }

    private async Task AllGoOnAsync()
    {
        foreach (var program in _programs)
        {
            long wanted = await CountAsync(program) + CallsPerStep;
            await Poll.UntilAsync(
                $"{program.Application.Name} goes on",
                async () => await CountAsync(program) >= wanted || !program.WrongAnswers.IsEmpty ? null : program.Log.Tail());
        }

        AssertNoFailure();
    }

    private static async Task<long> CountAsync(ApplicationProcess program) => long.Parse((await program.AskAsync("count", 0)).Text);

    private void AssertNoFailure()
    {
        foreach (var program in _programs)
        {
            string[] failures = [.. program.WrongAnswers.Append(program.LastError).OfType<string>()];
            Assert.True(failures is [], $"{program.Application.Name}, {failures.Length} failures: {string.Join("; ", failures.Take(3))}");
        }
    }
}
