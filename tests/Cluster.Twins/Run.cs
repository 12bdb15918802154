using System.Security.Cryptography;
using System.Text;
using Cluster.Client;

namespace Cluster.Twins;

/// <summary>What a program gets for one round, and where it records its steps.</summary>
internal sealed class Run(Round round, Servers servers, string folder, Action<Step> record)
{
    private const int ShownMax = 160;

    public int Seed => round.Seed;

    public Servers Servers => servers;

    public int PeerPort => servers.Peers[round.Program];

    /// <summary>For a database, collection or journal that only this round uses.</summary>
    public string Name { get; } = $"{round.Program.Replace('.', '-')}-{round.Seed}";

    public static string Digest(string text) => $"#{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 6)}";

    public string PathOf(string file) => Path.Join(folder, $"{Name}-{file}");

    /// <summary>In a folder for even seeds, and in memory for odd ones. The last release may wait out its timeout.</summary>
    public ClusterClient LocalClient() => new($"Data Source={(Seed % 2 == 0 ? PathOf("local") : ":memory:")};Default Timeout=2");

    /// <summary>Returns whether the results agree. A program ends if they do not, and the states may have parted.</summary>
    public bool Compare(
        string text, string? expected, string actual, string? detail = null, string? tally = null, bool isExcused = false,
        bool meetsMisreadValues = false)
    {
        var step = new Step(round, text, expected is null ? null : Short(expected), Short(actual))
        {
            Detail = detail, Tally = tally, IsExcused = isExcused, MeetsMisreadValues = meetsMisreadValues,
        };
        record(step.IsWrong && detail is null ? step with { Detail = FirstDifference(expected!, actual) } : step);
        return !step.IsWrong;
    }

    private static string Short(string result) => result.Length <= ShownMax ? result : $"{result[..ShownMax]}… {Digest(result)}";

    private static string? FirstDifference(string expected, string actual)
    {
        int same = expected.AsSpan().CommonPrefixLength(actual);
        if (same < ShownMax) return null;
        int from = same - (ShownMax / 2);
        return $"from character {from}: {Short(expected[from..])} against {Short(actual[from..])}";
    }
}
