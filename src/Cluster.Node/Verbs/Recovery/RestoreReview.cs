namespace Cluster.Node.Verbs.Recovery;

/// <summary>How an item of the past compares with the running cluster.</summary>
internal enum Presence
{
    Missing,
    Equal,
    Different,

    /// <summary>Its time to live has ended since. It is not written.</summary>
    Expired,
}

/// <summary>What the user wants for items that differ.</summary>
internal enum IfDifferent
{
    Refuse,
    Keep,
    Replace,
}

/// <summary>
/// The rule that all restores into a running cluster share. A restore first compares every item and notes it here. It writes only if
/// <see cref="MayWrite"/> allows that, and unless the user has chosen to replace, only on the condition that the item is still missing.
/// </summary>
internal sealed class RestoreReview(IfDifferent choice, bool isDryRun, Listing<Presence> listing)
{
    /// <summary>A refusal shows only so many differences, so that its reason stays on the screen.</summary>
    private const int RefusedShownMax = 20;

    private bool _hasFailures;

    public bool IsDryRun => isDryRun;

    public bool Replaces => choice == IfDifferent.Replace;

    /// <summary>Valid once every item is noted.</summary>
    public int Code => IsRefused || _hasFailures ? ExitCode.Failed : ExitCode.Ok;

    private bool IsRefused => choice == IfDifferent.Refuse && listing[Presence.Different] > 0;

    public long this[Presence presence] => listing[presence];

    /// <param name="item">Its kind and name, such as `key user:7`.</param>
    /// <param name="count">More than one if the line stands for a range.</param>
    public void Note(Presence presence, string item, string? reason = null, long count = 1)
    {
        bool isKept = presence == Presence.Different && choice == IfDifferent.Keep;
        bool isRefused = presence == Presence.Different && choice == IfDifferent.Refuse && listing[presence] < RefusedShownMax;
        listing.Count(presence, count);
        if (isDryRun || isKept || isRefused) listing.Show(presence, item, reason);
    }

    /// <summary>Ends the comparison. If nothing may be written, it prints why.</summary>
    public bool MayWrite()
    {
        const string Choices = "Add --only-missing to keep what differs, or --replace to overwrite it";
        if (isDryRun) listing.Say($"{listing.Totals()}; nothing was changed{(IsRefused ? $". {Choices}" : "")}");
        else if (IsRefused) listing.Say($"{listing.Totals()}; nothing was changed. {Choices}. --dry-run lists everything");
        return !isDryRun && !IsRefused;
    }

    /// <summary>The application has written a missing item since the comparison. That write stays.</summary>
    public void NoteOvertaken(string item, long count = 1)
    {
        listing.Count(Presence.Missing, -count);
        listing.Count(Presence.Different, count);
        listing.Show(Presence.Different, item, "it was written during the restore, and stays");
    }

    /// <summary>The cluster has refused an item, for example because of a unique index.</summary>
    public void NoteFailure(string item, string reason)
    {
        _hasFailures = true;
        listing.Show(Presence.Missing, item, $"it was not restored: {reason}");
    }

    /// <param name="written">Such as "3 keys were written to HOST as they were at TIME".</param>
    public void Finish(string written)
    {
        List<string> parts = [written];
        if (listing[Presence.Equal] is > 0 and var equal) parts.Add($"{equal} were equal already");
        if (listing[Presence.Different] is > 0 and var different)
            parts.Add(Replaces ? $"{different} were different" : $"{different} differ and were left alone");
        if (listing[Presence.Expired] is > 0 and var expired) parts.Add($"{expired} have expired since and stay deleted");
        listing.Say(string.Join("; ", parts));
    }
}
