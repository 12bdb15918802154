namespace Akka.Persistence.Replicated.Client;

/// <summary>How commands name the series of a partition.</summary>
internal static class SeriesNames
{
    public const string All = "a", Ids = "i", Clock = "c";

    private const int BytesMax = 2048;

    public static string Events(string id) => "e" + Checked(id);

    public static string Tag(string tag) => "t" + Checked(tag);

    /// <summary>The node would refuse a longer name together with the other writes of its command.</summary>
    public static string Checked(string name) => Request.Utf8.GetByteCount(name) <= BytesMax
        ? name
        : throw new ArgumentException($"A persistence id or tag may have at most {BytesMax} bytes: {name[..60]}…");
}
