using Cluster.Server.Control.Health;
using Cluster.Server.Resources;
using Cluster.Server.Settings;

namespace Cluster.Server.Control.Keys;

/// <summary>Words a <see cref="KeyState"/> for the operator. Every node words it alike, so that the status has it once. Pure.</summary>
internal static class KeyAdvice
{
    /// <param name="isInFolder">Whether data folders have keys of that kind.</param>
    public static IEnumerable<Advice> Of(KeyState state, Func<string, bool> isInFolder)
    {
        foreach (var (kind, rotation) in state.Unfinished) yield return OnUnfinished(kind, rotation);

        // The advice above has the next step of a rotation that is under way.
        var resting = KeyState.Kinds.Except(state.Unfinished.Select(rotation => rotation.Key));
        string[] exposed = [.. resting.Where(kind => state.Reminders.ContainsKey(kind) && isInFolder(kind))];
        if (exposed is not []) yield return OnExposed(exposed);

        // The reminder has no place once the node with the key has left. Only `cluster start` leaves that key on a node, and only it puts
        // the secret into the data folder.
        if (state.Reminders.TryGetValue(KeyState.ArchiveKey, out string? place))
        {
            if (place.Length > 0) yield return OnArchiveKeyAt(place);
            else if (isInFolder(KeyState.Secret)) yield return OnLeftArchiveKey();
        }

        if (state.Move is { } move) yield return OnMove(move);
        if (state.Reminders.ContainsKey(KeyState.Keep))
            yield return new Advice("the authority has changed, and a restored cluster needs its key to serve your clients", "",
                "`cluster keep` writes it into your folder keep.");
    }

    /// <summary>The detail of the reminder <see cref="KeyState.ArchiveKey"/>.</summary>
    public static string PlaceOfArchiveKey(string node, string folder) => $"{node} still has the archive's private key. Move {folder}";

    private static Advice OnUnfinished(string kind, Rotation rotation) => rotation switch
    {
        { IsCancellation: true } =>
            new("the cancelled authority has not ended on all nodes", "", "`cluster rotate authority --cancel` says what it waits for."),
        { Stage: RotationStage.Pause } => new("the nodes still use the old authority", "",
            "Run `cluster rotate authority` where your folder keep is, give all clients the file that it writes, and then run "
            + "`cluster rotate authority --finish`. With --cancel in its place, the old authority stays."),
        _ => new($"the rotation of the {kind} is not finished", "", $"`cluster rotate {kind}` says what it waits for."),
    };

    private static Advice OnExposed(string[] kinds) => new(
        $"the folder of a forgotten node may still have {string.Join(" and ", kinds.Select(NameOf))}", "",
        $"Run {string.Join(" and ", kinds.Select(CommandOf))}, where your folder keep is. "
        + (kinds.Contains(KeyState.Credentials) ? "FILE must have new credentials, which you create at the store. " : "")
        + $"If that disk is wiped or destroyed, `cluster dismiss {string.Join(' ', kinds)}` ends this advice.");

    private static Advice OnMove(ArchiveMove move) => new(
        "the move of the archive is not finished", move.HoldsLog ? "the nodes keep all their log until it is" : "",
        $"`cluster archive move --to {ShellWord.Of(move.To)}` finishes it. If one of the stores is gone for good, set archive.url to "
        + $"the other, restart the nodes, and dismiss {ArchiveMove.Topic}.");

    private static Advice OnArchiveKeyAt(string place) => new(
        "nothing can be restored if one disk is lost", $"{place} off that machine",
        "Store the folder keep in a safe place elsewhere. "
        + "Only if that disk is lost already, and you have no copy, `cluster archive rekey --old-key-lost` makes a new key. "
        + $"`cluster dismiss {KeyState.ArchiveKey}` then ends this advice.");

    private static Advice OnLeftArchiveKey() => new(
        "check that you have the archive's private key, because a node that has left may have had the only copy", "",
        "If you do not, `cluster archive rekey --old-key-lost` makes a new one. "
        + $"`cluster dismiss {KeyState.ArchiveKey}` ends this advice.");

    private static string CommandOf(string kind) => $"`cluster rotate {kind}{(kind == KeyState.Credentials ? " --config FILE" : "")}`";

    private static string NameOf(string kind) => kind switch
    {
        KeyState.Secret => "the cluster's secret",
        KeyState.Authority => "the authority's key",
        _ => "the archive's credentials",
    };
}
