using System.Text;
using Cluster.Commands.Protocol;

namespace Cluster.Shards.Batches.Routing;

/// <summary>A key that shows people which of their software combines the keys of several shards.</summary>
internal sealed record SampleKey(int Database, byte[] Name)
{
    private const int KeysMax = 3, NameBytesMax = 1024, ShownMax = 64;

    /// <summary>A few of those keys that are far apart: in different shards if possible, or else in different hash slots.</summary>
    public static SampleKey[] Choose(List<SampleKey> keys, ShardMap map) =>
    [
        .. keys.DistinctBy(key => map.ShardOf(key.Database, key.Name)).Concat(keys).Where(key => key.Name.Length <= NameBytesMax)
            .DistinctBy(key => (key.Database, HashSlot.Of(key.Name))).Take(KeysMax),
    ];

    /// <summary>Text that is safe in a terminal and in a line of a log. A backtick would begin a command in the console.</summary>
    public static string Printable(string text) =>
        string.Concat(text.Take(ShownMax).Select(one => char.IsControl(one) || char.IsSurrogate(one) || one == '`' ? '?' : one))
        + (text.Length > ShownMax ? "..." : "");

    public override string ToString() => $"'{Printable(Encoding.UTF8.GetString(Name))}'";
}
