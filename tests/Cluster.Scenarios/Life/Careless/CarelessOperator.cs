using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>
/// Does a chore with one mistake. If that has changed anything, the operator then does the rest by the manual, which must succeed.
/// </summary>
internal sealed class CarelessOperator(World world, Desk desk, Chore chore, Terminal terminal)
{
    private readonly Inputs _inputs = new(world, desk);
    private readonly ByHand _hand = new(world, desk);

    /// <summary>For each line, whether it has succeeded as the chore has it.</summary>
    private readonly bool[] _isDone = new bool[chore.Lines.Length];

    /// <summary>After the founding. The first check of the backup leaves a write to which later ones look back.</summary>
    public static async Task BeginAsync(World world)
    {
        world.Desk.Open();
        using var terminal = new Terminal(world);
        if (await new ServiceCheck(world, world.Desk, terminal).BackupAsync(restores: false, looksBack: false) is { } failure)
            throw new InvalidOperationException($"the new cluster has no backup: {failure}");
    }

    public static async Task SlipAsync(World world, Step step)
    {
        var slip = Slip.Of(step);
        var desk = world.Desk;
        using var terminal = new Terminal(world);
        bool needsOldKeep = slip.Mistake == Inputs.Stale && slip.Chore.Lines[slip.At].Contains("{keep}", StringComparison.Ordinal);
        if (needsOldKeep && !desk.HasRotatedAuthority)
            await new CarelessOperator(world, desk, Chore.Of("rotate-authority"), terminal).FollowManualAsync(from: 0);
        if (slip.Mistake == Slip.OtherAddress) await desk.NeighbourAsync();
        if (world.Fleet.Members.Count < slip.Chore.Nodes)
        {
            await world.Fleet.JoinAsync();
            await VerdictCheck.SettleAsync(world);
        }

        using var excuse = slip.Chore.MayStopWrites ? world.Outages.ExcuseAll() : null;
        await new CarelessOperator(world, desk, slip.Chore, terminal).SlipAsync(slip);
    }

    private async Task SlipAsync(Slip slip)
    {
        string[] mistaken = await _inputs.FillAsync(chore.Lines[slip.At], slip.Mistake);
        if (chore.IsOnSpare) terminal.ClearSpare();
        var start = await Facts.ReadAsync(world, desk);
        var judge = new Judge(world, desk, terminal, _hand, start);
        bool hasEnded = await TypeLinesAsync(slip, mistaken, judge);
        if (hasEnded && !chore.IsOnSpare) await judge.CheckBackupAsync(chore);
        if (slip.Mistake == Inputs.Foreign && await desk.Neighbour!.WhyNotRestorableAsync() is { } harm)
            judge.Found("backup", $"the other cluster cannot be restored: {harm}");

        int open = Array.IndexOf(_isDone, false);
        bool hasChanged = judge.Facts.ChangesSince(start) is not [];
        if (judge.HasFound || (open >= 0 && (hasChanged || (chore.IsOnSpare && !hasEnded)))) await FollowManualAsync(Math.Max(open, 0));
        if (_hand.Retired is { } retired) world.Fleet.Free(retired);
    }

    /// <returns>True if the last line has succeeded.</returns>
    private async Task<bool> TypeLinesAsync(Slip slip, string[] mistaken, Judge judge)
    {
        if (slip.Mistake == Slip.TooEarly && slip.At > 0) await TypeAsync(judge, mistaken);
        bool hasSucceeded = false;
        for (int at = 0; at < chore.Lines.Length; at++)
        {
            bool isSlip = at == slip.At;
            string[] words = isSlip ? mistaken : await _inputs.FillAsync(chore.Lines[at]);
            hasSucceeded = await TypeAsync(judge, words, isSlip ? slip.Mistake : null, heeds: !(isSlip && slip.IsHasty));
            _isDone[at] = hasSucceeded && !(isSlip && (slip.IsOfInput || slip.Mistake == Slip.Typo));
            bool isRight = !chore.IsTooEarly && (!isSlip || slip.Mistake is Slip.Twice or Slip.TooEarly) && _isDone[..at].All(done => done);
            if (isRight && !hasSucceeded) judge.Found("manual", $"it is the chore's next line, and gets: {judge.LastText}");
            if (isSlip && slip.Mistake == Slip.Twice && !await TypeAsync(judge, words) && hasSucceeded && words[0] == "rotate")
                judge.Found("manual", $"each command of a rotation is safe to repeat, and this gets: {judge.LastText}");
            if (!hasSucceeded && !(isSlip && slip.IsHasty)) break;
        }

        return hasSucceeded;
    }

    private async Task FollowManualAsync(int from)
    {
        world.Report.Say("by the manual:");
        var judge = new Judge(world, desk, terminal, _hand, await Facts.ReadAsync(world, desk));
        foreach (var (at, line) in chore.Lines.Index().Skip(from))
        {
            if (await TypeAsync(judge, await _inputs.FillAsync(line)) || _isDone[at]) continue;
            judge.Found("manual", $"the chore cannot be finished by the manual: {judge.LastText}");
            return;
        }

        if (!chore.IsOnSpare) await judge.CheckBackupAsync(chore);
    }

    private async Task<bool> TypeAsync(Judge judge, string[] words, string? mistake = null, bool heeds = true)
    {
        if (words[0][0] == '(')
        {
            await _hand.DoAsync(words);
            await judge.AwaitCalmAsync();
            return true;
        }

        bool hasSucceeded = await judge.TypeAsync(new(words, chore.IsOnSpare ? world.Site.Spare : null, mistake), heeds);
        return hasSucceeded || (words.Contains("--from-environment") && _hand.IsEnvironmentInUse);
    }
}
