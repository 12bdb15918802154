using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>A command, and how it is typed.</summary>
/// <param name="Place">Null is the laptop or a node's machine, by chance.</param>
/// <param name="Mistake">One of <see cref="Slip"/>, or null.</param>
internal sealed record Command(string[] Words, Machine? Place = null, string? Mistake = null)
{
    public override string ToString() =>
        (char.IsUpper(Words[0][0]) ? "" : "cluster ") + string.Join(' ', Words).Replace($" --timeout {Inputs.Wait}", "");
}

/// <summary>Types commands. A start that becomes ready counts as exit code 0, and an error of Redis as a refusal.</summary>
internal sealed class Terminal(World world) : IDisposable
{
    public const int Failed = 1, Refused = 2;

    /// <summary>The operator presses Ctrl-C after this time. The first is enough for a restart of all nodes.</summary>
    private static readonly TimeSpan Patience = 3 * Poll.Patience, PatienceWithMachineOff = TimeSpan.FromSeconds(25);

    /// <summary>The node that the last start on the spare machine has left running.</summary>
    private NodeProcess? _trial;

    public async Task<Printed> TypeAsync(Command command)
    {
        var place = PlaceOf(command);
        string host = command.Mistake == Slip.OtherAddress ? world.Site.Neighbour.Name : world.Fleet.Any().Name;
        string wait = command.Mistake == Slip.MachineOff ? "3s" : $"{Poll.Patience.TotalSeconds * 2 / 3:F0}s";
        command = command with { Words = [.. command.Words.Select(word => word.Replace(Inputs.Host, host).Replace(Inputs.Wait, wait))] };
        var printed = await (command.Words switch
        {
            ["CONFIG", ..] => SendAsync(command),
            ["start", "--join", var token] => world.Fleet.TryJoinAsync(token),
            ["start", ..] => StartOnSpareAsync(command),
            _ => RunAsync(command, place, host),
        });
        world.Report.Say($"{place.Name}$ {command}\n{printed.Text}\n(exit code {printed.Code})".Replace("\n", "\n            "));
        world.Report.Count($"exit-code.{printed.Code}");
        return world.Fleet.Read(printed);
    }

    public void ClearSpare()
    {
        Dispose();
        string data = Path.Combine(world.Site.Spare.Home, "data");
        if (Directory.Exists(data)) Directory.Delete(data, recursive: true);
    }

    public void Dispose()
    {
        _trial?.Dispose();
        _trial = null;
    }

    private Machine PlaceOf(Command command)
    {
        if (command.Place is { } place) return place;
        if (command.Words.Contains("--data")) return world.Fleet.Any().Machine;
        bool isRemote = command.Mistake is Slip.OtherAddress or Slip.FewRights
            || command.Words.Any(word => word.Contains(Inputs.Host, StringComparison.Ordinal));
        return isRemote || world.Random.Next(3) > 0 ? world.Site.Laptop : world.Fleet.Any().Machine;
    }

    private (string User, string Password) UserOf(Command command) =>
        command.Mistake == Slip.FewRights ? ("shop", Fleet.ShopPassword) : ("admin", world.Administrator.Password);

    private async Task<Printed> SendAsync(Command command)
    {
        var (user, password) = UserOf(command);
        using var client = await world.Administrator.DialAsync(world.Fleet.Any(), limit: Poll.Patience);
        await client.SignInAsync(user, password);
        var reply = await client.CallAsync(command.Words);
        return reply.IsOk ? new(0, reply.Text, "") : new(reply.IsUnknownOutcome ? Failed : Refused, "", reply.Text);
    }

    private async Task<Printed> StartOnSpareAsync(Command command)
    {
        Dispose();
        var node = _trial = world.Site.Spare.Start([NodeProcess.DefaultProgram, .. command.Words, "--with-parent"]);
        await Poll.UntilAsync("the start ends or is ready", () => !node.Runs || node.Output.Any(NodeMachine.IsReadyLine));
        int code = node.Runs ? 0 : await node.ExitCodeAsync();
        return new(code, Notable(node.Output), Notable(node.Errors));

        static string Notable(string[] lines) => string.Join('\n', lines.Where(line => !line.Contains(" info ", StringComparison.Ordinal)));
    }

    private async Task<Printed> RunAsync(Command command, Machine place, string host)
    {
        var (user, password) = UserOf(command);
        (string, string?)[] variables =
            place == world.Site.Laptop
                ? [("CLUSTER_HOSTS", host), ("CLUSTER_AUTHORITY", world.Site.Authority), .. world.Fleet.SignIn(user, password)]
            : place == world.Site.Spare ? [(Store.KeyVariable, Store.ReadersKey)]
            : [];
        var logs = world.Fleet.Members.Select(node => (node.Machine.Log, From: node.Machine.Log.Count)).ToList();

        // A shell ignores Ctrl-C for its background jobs, and their children inherit that.
        using var process = place.Start(["env", "--default-signal=INT", NodeProcess.DefaultProgram, .. command.Words], variables);
        if (command.Mistake == Slip.CtrlC)
        {
            // The time of a verb's start varies more than its work lasts. So the operator reacts to its first sign, if there is one.
            var doubt = Hold.ForAsync(TimeSpan.FromSeconds(1 + (5 * world.Random.NextDouble())));
            await Poll.UntilAsync("the verb is at work", () => !process.Runs || doubt.IsCompleted || process.Output is not []
                || logs.Exists(log => log.Log.Find(log.From, "audit") is not []));
        }
        else
        {
            var patience = command.Mistake == Slip.MachineOff ? PatienceWithMachineOff : Patience;
            await Limited.WaitAsync(patience, () => Task.FromResult(process.Runs ? "it runs" : null));
            if (process.Runs && command.Mistake != Slip.MachineOff) world.Report.Found("remedy", $"`{command}` does not end");
        }

        Interrupt(process);
        return new(await process.ExitCodeAsync(), string.Join('\n', process.Output), string.Join('\n', process.Errors));
    }

    private static void Interrupt(NodeProcess process)
    {
        try
        {
            if (process.Runs) process.Send(Signal.Interrupt);
        }
        catch (InvalidOperationException) when (!Signals.Lives(process.Id))
        {
            // It has ended just now.
        }
    }
}
