using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;
using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>The files, addresses and names in the lines of one chore. Each has a right value, and wrong ones.</summary>
internal sealed partial class Inputs(World world, Desk desk)
{
    /// <summary>These two are filled in when the line is typed.</summary>
    public const string Host = "{host}", Wait = "{wait}";

    public const string Stale = "stale", Foreign = "foreign";

    private const string Right = "right", Unchanged = "unchanged";

    private static readonly Dictionary<string, string[]> Wrong = new()
    {
        ["keep"] = [Stale, Foreign],
        ["identity"] = [Foreign],
        ["recipient"] = [Foreign],
        ["archive"] = [Foreign, "no-bucket"],
        ["new-archive"] = [Foreign, "no-bucket"],
        ["old-archive"] = [Foreign],
        ["authority"] = [Unchanged, "sha-1", "not-critical", "keyless"],
        ["credentials"] = [Unchanged, Stale, "read-only", "no-deletes"],
        ["key"] = [Unchanged, "no-deletes"],
        ["restart"] = ["by-verb"],
        ["build"] = ["incomplete"],
        ["token"] = [Stale],
        ["size"] = ["no-unit"],
        ["free-name"] = ["taken"],
    };

    private readonly Dictionary<(string Name, string Kind), string> _made = [];

    public static IEnumerable<string> MistakesIn(string line) =>
        NamesIn(line).SelectMany(name => Wrong.GetValueOrDefault(name, [])).Distinct();

    /// <summary>Returns the words of that line. Only one input has the mistake.</summary>
    public async Task<string[]> FillAsync(string line, string? mistake = null)
    {
        string[] words = line.Split(' ');
        var fitting = NamesIn(line).Where(name => Wrong.GetValueOrDefault(name, []).Contains(mistake)).ToArray();
        string? wrong = fitting is [] ? null : fitting[world.Random.Next(fitting.Length)];
        int[] typed = [.. words.Index().Where(word => NamesIn(word.Item).Any()).Select(word => word.Index)];
        foreach (int at in typed)
            foreach (string name in NamesIn(words[at]))
                words[at] = words[at].Replace($"{{{name}}}", await ValueAsync(name, name == wrong ? mistake! : Right));
        if (mistake == Slip.Typo)
        {
            int mistyped = typed is [] ? Array.FindLastIndex(words, word => word != Wait) : typed[world.Random.Next(typed.Length)];
            words[mistyped] = Mistype(words[mistyped]);
        }

        // A value may have several words.
        return string.Join(' ', words).Split(' ');
    }

    private static IEnumerable<string> NamesIn(string text) =>
        Placeholder().Matches(text).Where(match => match.Value is not (Host or Wait)).Select(match => match.Groups[1].Value);

    /// <summary>Swaps two letters of the last name in a path or address. So it still names no other folder and no other host.</summary>
    private static string Mistype(string word)
    {
        int end = word.Contains('?') ? word.IndexOf('?') : word.Length;
        for (int at = end - 2; at >= 0 && word[at] != '/'; at--)
            if (char.IsLetter(word[at]) && char.IsLetter(word[at + 1]) && word[at] != word[at + 1])
                return $"{word[..at]}{word[at + 1]}{word[at]}{word[(at + 2)..]}";
        return word.Insert(end, "x");
    }

    private async Task<string> ValueAsync(string name, string kind)
    {
        if (!_made.TryGetValue((name, kind), out string? value)) value = _made[(name, kind)] = await MakeAsync(name, kind);
        return value;
    }

    private async Task<string> MakeAsync(string name, string kind) => (name, kind) switch
    {
        ("keep", Right) => world.Site.Keep,
        ("keep", Stale) => desk.CopyOfFirstKeep(),
        ("keep", _) => (await desk.NeighbourAsync()).Keep,
        ("identity", _) => Path.Combine(await ValueAsync("keep", kind), "archive.key"),
        ("recipient", Right) => RecipientIn((await Facts.ReadAsync(world, desk))["setting cluster.archive.recipients"]!),
        ("recipient", _) => RecipientIn(await (await desk.NeighbourAsync()).AskAsync("config", "get", "archive.recipients")),
        ("archive", Right) => world.Site.Archive,
        ("new-archive", Right) => desk.Store.UrlOf(desk.NewName("shop")),
        ("archive" or "new-archive", Foreign) => (await desk.NeighbourAsync()).Archive,
        ("archive" or "new-archive", _) => desk.Store.UrlOf("shop", bucket: "archvie-test"),
        ("old-archive", _) => await WithIdAsync(await ValueAsync("archive", kind)),
        ("authority", Unchanged) => desk.Write("ca.pem", File.ReadAllText(world.Site.Authority) + "\n" + KeptKey),
        ("authority", _) => desk.Write("ca.pem", OwnAuthority.Make(desk.NewPath("ca"), kind)),
        ("credentials", _) => desk.Write("store.conf", $"cluster.archive {{ access-key = {KeyOf(kind)}, secret-key = {Store.Secret} }}"),
        ("key", _) => KeyOf(kind),
        ("restart", _) => kind == Right ? "(restart-by-supervisor)" : "restart",
        ("build", _) => kind,
        ("token", _) => await TokenAsync(kind),
        ("size", _) => kind == Right ? "900000000" : "900",
        ("node", _) => world.Fleet.Members[world.Random.Next(world.Fleet.Members.Count)].Name,
        ("name", _) => desk.NewName("trial"),
        ("free-name", _) => kind == Right ? await ValueAsync("name", Right) : "shop",
        ("since", _) => RestoreStep.TextOf(desk.Marker!.Value.Since),
        ("until", _) => RestoreStep.TextOf(desk.Marker!.Value.Until),
        ("documents", _) => desk.Write("items.json", """{"_id": 1, "group": 1} {"_id": 2, "group": 2}"""),
        ("dump", _) => desk.Write("appendonly.aof", "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"),
        ("database", _) => Database("CREATE TABLE items AS SELECT value FROM generate_series(1, 10)"),
        ("journal", _) => Database(DataSteps.JournalOf(rows: 10)),
        _ => throw new FormatException($"there is no input '{name}'"),
    };

    private string KeptKey => File.ReadAllText(Path.Combine(world.Site.Keep, "authority.key"));

    private static string RecipientIn(string setting) => $"[\"{Regex.Match(setting, @"age1\w+").Value}\"]";

    private string KeyOf(string kind) => kind switch
    {
        Unchanged => desk.Store.KeyInUse,
        Stale => "revoked",
        "read-only" => desk.Store.Issue(Store.Put, Store.Delete),
        "no-deletes" => desk.Store.Issue(Store.Delete),
        _ => desk.Store.Issue(),
    };

    private async Task<string> TokenAsync(string kind)
    {
        var lifetime = TimeSpan.FromSeconds(kind == Stale ? 1 : 3_600);
        string token = (await world.Fleet.RunAsync("token", "--ttl", $"{lifetime.TotalSeconds}s")).Output.Trim();
        if (kind == Stale) await Hold.ForAsync(lifetime + RestoreStep.Skew);
        return token;
    }

    private async Task<string> WithIdAsync(string archive)
    {
        var listed = await world.Fleet.RunAsync("archive", "list", "--from", archive);
        return $"{archive} --cluster {Regex.Match(listed.Output, "[0-9a-f-]{32,36}").Value}";
    }

    private string Database(string statements)
    {
        string file = desk.NewPath("source.db");
        Shell.Run("sqlite3", file, statements);
        return file;
    }

    [GeneratedRegex(@"\{([a-z-]+)\}")]
    private static partial Regex Placeholder();
}
