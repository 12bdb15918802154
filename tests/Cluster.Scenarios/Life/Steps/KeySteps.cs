using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>The rotations of docs/operations/security.md. The first argument is the kind of key.</summary>
internal static class KeySteps
{
    public static async Task RotateAsync(World world, Step step) => await CompleteAsync(world, await BeginAsync(world, step));

    /// <summary>The leader is killed as it takes each stage, and so is the verb. The rotation must wait for that node each time.</summary>
    public static async Task RotateCrashingAsync(World world, Step step)
    {
        var old = await BeginAsync(world, step);
        await ProcessFaults.OnAsync(world, await world.ChooseAsync("leader"), async victim =>
        {
            string[] first = VerbOf(world, old.Kind), second = old.Kind == "authority" ? [.. first, "--finish"] : first;
            await victim.StopAsync();
            await ArmAsync(victim, "accept");
            await CrashAsync(world, victim, first);
            if (old.Kind != "credentials")
            {
                await ArmAsync(victim, "use");
                if (old.Kind == "authority") await HandOutAsync(world, first);
                await CrashAsync(world, victim, second);
                await ArmAsync(victim, "end");
                await CrashAsync(world, victim, second);
            }

            await ArmAsync(victim, stage: null);
            await world.Fleet.RunAsync(second);
        });
        world.Fleet.RotatedKeys.Enqueue(old);
    }

    /// <summary>A node is away throughout, and is then replaced. It is its folder that must be of no use afterwards.</summary>
    public static async Task RotateWithoutAsync(World world, Step step)
    {
        var absent = await world.ChooseAsync("follower");
        var old = await BeginAsync(world, step, absent);
        using var outage = world.Outages.Impair(absent);
        await absent.KillAsync();
        world.Fleet.Remove(absent);
        await ExpectWaitAsync(world, absent, VerbOf(world, old.Kind));
        await world.Fleet.JoinAsync();
        await world.Fleet.RunAsync("drain", absent.Name);
        await world.Fleet.RunAsync("forget", absent.Name);
        world.Fleet.Free(absent);
        await CompleteAsync(world, old);
    }

    /// <summary>The clients have the file with both authorities when the operator goes back. The copy in keep must then be good.</summary>
    public static async Task CancelAsync(World world, Step step)
    {
        if (!await UpgradeSteps.IsRaisedAsync(world)) return;
        string[] verb = VerbOf(world, "authority");
        await HandOutAsync(world, verb);
        await world.Fleet.RunAsync([.. verb, "--cancel"]);
        await world.Fleet.RunRemotelyAsync("keep", "check", "--keep", world.Site.Keep);
    }

    /// <summary>The operator vouches for the disks that have left.</summary>
    public static async Task DismissAsync(World world, Step step)
    {
        string left = (await world.Fleet.RunAsync("dismiss", "secret", "authority", "credentials")).Output;
        if (left.Contains("forgotten", StringComparison.Ordinal)) world.Report.Found("access", $"the dismissed advice stays: {left}");
    }

    private static async Task<OldKeys> BeginAsync(World world, Step step, NodeMachine? holder = null)
    {
        world.Fleet.HasRotatedKeys = true;
        world.Restorable.MarkRotation();
        return OldKeys.Copy(step.Arguments[0], holder ?? world.Fleet.Any(), (await world.Fleet.RunAsync("token")).Output.Trim());
    }

    private static async Task CompleteAsync(World world, OldKeys old)
    {
        string[] verb = VerbOf(world, old.Kind);
        if (old.Kind == "authority") await HandOutAsync(world, verb);
        await world.Fleet.RunAsync(old.Kind == "authority" ? [.. verb, "--finish"] : verb);
        world.Fleet.RotatedKeys.Enqueue(old);
    }

    private static string[] VerbOf(World world, string kind)
    {
        if (kind != "credentials") return kind == "authority" ? ["rotate", kind, "--keep", world.Site.Keep] : ["rotate", kind];
        string file = Path.Combine(world.Site.Keep, "store.conf");
        File.WriteAllText(file, $"cluster.archive {{ access-key = shop, secret-key = k{world.Random.Next()} }}");
        return ["rotate", kind, "--config", file];
    }

    /// <summary>The first step of a new authority, after which each client starts again with the file of both.</summary>
    private static async Task HandOutAsync(World world, string[] verb)
    {
        await world.Fleet.RunAsync(verb);
        using var deployment = world.Outages.ExcuseAll();
        await Task.WhenAll(world.Shops.StartAgainAsync(), world.Mirrors.StartAgainAsync());
    }

    /// <summary>It may reach that stage before it is ready.</summary>
    private static async Task ArmAsync(NodeMachine node, string? stage)
    {
        node.CrashPoint = stage is null ? null : $"rotation.{stage}";
        await (stage is null ? node.StartAsync() : node.TryStartAsync());
    }

    private static async Task CrashAsync(World world, NodeMachine victim, string[] verb)
    {
        var other = world.Fleet.Any();
        NodeProcess? typed = null;
        await Poll.UntilAsync($"{victim.Name} reaches {victim.CrashPoint}", () =>
        {
            if (victim.Node!.Runs && typed is not { Runs: true })
            {
                typed?.Dispose();
                typed = other.Machine.Start([other.Program, .. verb]);
            }

            return !victim.Node.Runs;
        });
        typed?.Dispose();
        int code = await victim.Node!.ExitCodeAsync();
        if (code != 137) throw new InvalidOperationException($"{victim.Name} has ended with code {code}, not at {victim.CrashPoint}");
        world.Report.Count("tried.rotation-crashes");
        await ExpectWaitAsync(world, victim, verb);
    }

    private static Task ExpectWaitAsync(World world, NodeMachine absent, string[] verb) =>
        Poll.UntilAsync($"the rotation waits for {absent.Name}", async () =>
        {
            var printed = await world.Fleet.TryAsync([.. verb, "--timeout", "1s"]);
            if (printed.Code == 0) throw new InvalidOperationException($"the rotation has gone on without {absent.Name}: {printed.Text}");
            return printed.Text.Contains($"{absent.Name}: it does not answer", StringComparison.Ordinal) ? null : printed.Text;
        }, Poll.ByProcess);
}
