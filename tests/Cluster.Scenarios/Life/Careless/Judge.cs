using System.Text.RegularExpressions;
using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>Types the commands of one chore, and holds each to its exit code. It knows no particular fault.</summary>
/// <param name="start">From before the chore.</param>
internal sealed class Judge(World world, Desk desk, Terminal terminal, ByHand hand, Facts start)
{
    /// <summary>The time for which a node may lag behind what another has confirmed.</summary>
    private static readonly TimeSpan Lag = Limited.Pause / 3;

    private readonly ServiceCheck _service = new(world, desk, terminal);
    private readonly HashSet<string> _failedChecks = [];
    private readonly Facts _start = start;
    private string _said = "";
    private Command? _last;

    /// <summary>The last that were read.</summary>
    public Facts Facts { get; private set; } = start;

    /// <summary>What the last command has printed.</summary>
    public string LastText { get; private set; } = "";

    public bool HasFound => _failedChecks.Count > 0;

    /// <param name="heeds">The operator follows what a failed command says.</param>
    /// <returns>True if it has ended with code 0, at once or by its remedy.</returns>
    public async Task<bool> TypeAsync(Command command, bool heeds = true)
    {
        var (printed, before) = await TypeOnceAsync(command);
        if (printed.Code is 0 or Terminal.Refused || !heeds) return printed.Code == 0;

        // Commands in the output are progress. A remedy is in the last line.
        string cause = printed.Text.Split('\n')[^1];
        bool asksToRepeat = Regex.IsMatch(cause, @"(?i)\brepeat (it|this|the command)\b|\brun (it|this|the command) again\b");
        string[][] remedies = Remedies.In(cause);
        bool isCircumstance = command.Mistake is Slip.MachineOff or Slip.CtrlC;
        if (!asksToRepeat && remedies is [] && !isCircumstance)
        {
            await ExpectNoChangeAsync(command, printed, before);
            return false;
        }

        world.Report.Count("tried.remedies");
        foreach (string[] remedy in remedies)
            if ((await TypeOnceAsync(new(remedy, command.Place ?? world.Site.Laptop))).Printed is { Code: not 0 } failed)
                Found("remedy", $"it says '{cause}', and that gets: {failed.Text}");
        if (!asksToRepeat && !isCircumstance) return false;
        var again = (await TypeOnceAsync(isCircumstance ? command with { Mistake = null } : command)).Printed;
        if (again.Code == 0) return true;

        // A command that was interrupted after its work may find nothing left to do.
        if (!asksToRepeat && Facts.ChangesSince(before) is not [] && Claims.Refute(command.Words, _start, Facts) is null) return true;
        if (asksToRepeat || again.Code != Terminal.Refused) Found("remedy", $"it says '{cause}', and a repetition gets: {again.Text}");
        return false;
    }

    /// <summary>After the last line of a chore has ended with code 0.</summary>
    public async Task CheckBackupAsync(Chore chore)
    {
        world.Site.Archive = Facts["setting cluster.archive.url"]!;
        string[] changes = Facts.ChangesSince(_start);
        if (changes is [] && !hand.HasRevokedKeys) return;
        if (await world.Administrator.TryWriteAsync(world.Fleet.Any()) is { } refusal && refusal.Contains("OOM", StringComparison.Ordinal))
            return; // The verdict has been checked, and there is no write to back up.
        bool restores = changes.Any(change => Regex.IsMatch(change, @"^(keep |authority\.pem |setting cluster\.archive\.)"));
        bool looksBack = !chore.LeavesMoments && changes.Any(change => Regex.IsMatch(change, @"^setting cluster\.archive\."));
        if ((await _service.BackupAsync(restores, looksBack) ?? await _service.RightsAsync(_said)) is { } failure)
            Found("backup", failure);
    }

    /// <summary>Whatever the nodes go on with by themselves would count as the work of the next command.</summary>
    public Task AwaitCalmAsync() => Limited.WaitAsync(4 * Limited.Pause, async () =>
    {
        foreach (var node in world.Fleet.Members)
        {
            using var reply = await world.Administrator.GetAsync(node, "/health/ready");
            if (!reply.IsSuccessStatusCode) return $"{node.Name} is not ready";
        }

        var earlier = Facts;
        await LookAsync();
        string? rotation = Facts.NamesWith("rotation ").FirstOrDefault(fact => Facts[fact] is not ("done" or "pause"));
        return rotation ?? Facts["move"] ?? Facts.ChangesSince(earlier).FirstOrDefault();
    });

    /// <summary>Reports only the first of each check, because what is broken stays so for the next commands.</summary>
    public void Found(string check, string text)
    {
        if (_failedChecks.Add(check)) world.Report.Found(check, $"after `{_last}`: {text}");
    }

    private async Task<(Printed Printed, Facts Before)> TypeOnceAsync(Command command)
    {
        var off = command.Mistake == Slip.MachineOff ? world.Fleet.Members[world.Random.Next(world.Fleet.Members.Count)] : null;
        using var outage = world.Outages.Impair(off is null ? [] : [off]);
        if (off is not null) await SwitchOffAsync(off);
        var before = Facts;
        var printed = await terminal.TypeAsync(command);
        _last = command;
        _said += printed.Text;
        LastText = printed.Text;
        await ExpectServiceAsync(printed);
        if (printed.Code == 0) await ExpectTruthAsync(command, printed);
        if (printed.Code == Terminal.Refused) await ExpectNoChangeAsync(command, printed, before);
        terminal.Dispose();
        if (off is not null) await off.StartAsync();
        await AwaitCalmAsync();
        return (printed, before);
    }

    private async Task SwitchOffAsync(NodeMachine node)
    {
        world.Report.Say($"{node.Name} is off");
        await node.KillAsync();
        await Limited.WaitAsync(2 * Limited.Pause, () => world.Administrator.TryWriteAsync(world.Fleet.Any()));
        await LookAsync();
    }

    private async Task<Facts> LookAsync() => Facts = await Facts.ReadAsync(world, desk);

    private async Task ExpectServiceAsync(Printed printed)
    {
        foreach (var node in world.Fleet.Members.Where(node => node.Node is { Runs: false, WasEnded: false }))
        {
            Found("connect", $"{node.Name} has ended: {node.Node!.Errors.LastOrDefault()}");
            await hand.StartAgainAsync(node);
        }

        // After a failure, a node may be in the middle of its restart.
        var limit = _failedChecks.Contains("connect") ? TimeSpan.Zero : (printed.Code is 0 or Terminal.Refused ? 1 : 3) * Limited.Pause;
        if (await _service.ConnectAsync(limit) is { } failure)
        {
            Found("connect", $"it ends with code {printed.Code}, and an application cannot connect: {failure}");
            await hand.FetchAuthorityAsync();
        }

        await hand.HandOutAsync();
    }

    private async Task ExpectTruthAsync(Command command, Printed printed)
    {
        world.Report.Count("tried.claims");
        string? untrue = await Limited.WaitAsync(Lag, async () => command.Words is ["start", "--listen", ..]
            ? RefuteStart(command, printed)
            : Claims.Refute(command.Words, _start, await LookAsync()));
        if (untrue is not null) Found("claim", $"it says '{printed.Text}', but {untrue}");
        if (await _service.VerdictAsync() is { } contradiction) Found("healthy", contradiction);
        if (Regex.IsMatch(printed.Text, "(Now|before you) revoke the old")) hand.RevokeOldKeys();
    }

    /// <summary>A new cluster serves with its own keep. A restored one serves the applications, or warns that it will not.</summary>
    private string? RefuteStart(Command command, Printed printed)
    {
        var spare = world.Site.Spare;
        bool isNew = command.Words.Contains("--archive");
        if (!isNew && Regex.IsMatch(printed.Text, "(?i)warn.*authority")) return null;
        string authority = isNew ? Path.Combine(spare.Home, "data", "keep", "authority.pem") : desk.ClientsFile;
        return ServiceCheck.Handshake(spare, ServiceCheck.SpareName, authority) is { } failure ? $"no client connects: {failure}" : null;
    }

    private async Task ExpectNoChangeAsync(Command command, Printed printed, Facts before)
    {
        if (_failedChecks.Contains("connect")) return; // The operator has had to repair that by hand.
        world.Report.Count("tried.refusals");
        string? changed = await Limited.WaitAsync(Lag, async () =>
            (await LookAsync()).ChangesSince(before) is [_, ..] changes ? string.Join(", ", changes) : null);
        _last = command;
        if (changed is not null) Found("refusal", $"it says '{printed.Text}', and has changed {changed}");
    }
}
