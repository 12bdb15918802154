namespace Cluster.Scenarios.Life.Careless;

/// <summary>What exit code 0 means for each command, with the words that were typed. It knows of no mistake.</summary>
internal static class Claims
{
    /// <param name="before">From before the chore, because a repeated command may have nothing left to do.</param>
    /// <returns>What is untrue, or null.</returns>
    public static string? Refute(string[] words, Facts before, Facts now)
    {
        return Unless(now.NamesWith("neighbour ").All(file => before[file] == now[file]), "the other cluster's keep has changed")
            ?? Unless(before.NamesWith("keep opens ").All(key => now[key] is not null), "keep has lost a key of the archive")
            ?? words switch
            {
                ["rotate", "secret", ..] => Is("rotation secret", "done") ?? AreNew("secret "),
                ["rotate", "authority", "--finish", ..] => Is("rotation authority", "done") ?? Agree("authority.pem "),
                ["rotate", "authority", "--cancel", ..] => Is("rotation authority", "done") ?? Agree("authority.pem "),
                ["rotate", "authority", ..] => Unless(now["rotation authority"] is "pause" or "done", "no node has a new authority"),
                ["rotate", "credentials", ..] => Agree("credentials.json "),
                ["keep", "check", "--keep", var copy] => Is("keep authority.key", Facts.HashOf(File.ReadAllText($"{copy}/authority.key"))),
                ["archive", "rekey", ..] => AreNew("setting cluster.archive.recipients") ?? Is("pending cluster.archive.recipients", null),
                ["archive", "move", "--to", var url, ..] => Stores("archive.url", url) ?? Is("pending cluster.archive.url", null),
                ["config", "set", var name, var value, "--restart", ..] => Stores(name, value) ?? Is($"pending cluster.{name}", null),
                ["config", "set", var name, var value] => Stores(name, value),
                ["CONFIG", "SET", var name, var value] => Stores(name.Replace("cluster.", ""), value),
                ["restart", ..] => AreNew("process ") ?? now.NamesWith("pending ").FirstOrDefault(),
                ["drain", var node] => Is($"replicas {node}", "none"),
                ["forget", var node] => Is($"node {node}", null),
                ["role", var node, var role] => Is($"role {node}", role),
                ["reshard", var goal, _] => Is("shards", goal == "--separate" ? "2" : "1"),
                ["slot", "create", var slot, ..] => Is($"slot {slot}", "exists"),
                ["slot", "drop", var slot] => Is($"slot {slot}", null),
                ["sqlite", "delete", var url] => Is($"database {NameIn(url)}", null),
                ["sqlite", .., var url] => Is($"database {NameIn(url)}", "exists"),
                ["bucket", "import" or "index" or "set-expiry", var url, ..] => Is($"bucket {NameIn(url)}", "exists"),
                ["journal", "migrate", var journal, ..] => Is($"journal {journal}", "open"),
                ["journal", "drop", var journal, ..] => Is($"journal {journal}", null),
                ["import", ..] => Is("imported keys", "1"),
                _ => null,
            };

        string? Is(string fact, string? value) => Unless(now[fact] == value, $"{fact} is {now[fact] ?? "absent"}");

        string? Stores(string name, string value) => Unless(
            now[$"setting cluster.{name}"]?.Contains(value, StringComparison.Ordinal) == true,
            $"{name} is {now[$"setting cluster.{name}"]}");

        string? AreNew(string prefix) =>
            now.NamesWith(prefix).Where(fact => before[fact] == now[fact]).Select(fact => $"{fact} is as before").FirstOrDefault();

        string? Agree(string prefix) =>
            Unless(now.NamesWith(prefix).DistinctBy(fact => now[fact]).Count() <= 1, $"the nodes differ in {prefix}");
    }

    private static string? Unless(bool isTrue, string otherwise) => isTrue ? null : otherwise;

    private static string NameIn(string url) => url[(url.LastIndexOf('/') + 1)..];
}
