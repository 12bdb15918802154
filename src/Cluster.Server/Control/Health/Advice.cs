namespace Cluster.Server.Control.Health;

/// <summary>Something that would help the cluster. Unlike an alarm, it does not make the cluster degraded.</summary>
/// <param name="Title">The finding. It names no key, value, client, user or path, because `cluster diagnose` keeps it.</param>
/// <param name="Text">The details, without a full stop. May be empty.</param>
/// <param name="Remedy">Whole sentences. Commands are in backticks, with the real names filled in.</param>
internal sealed record Advice(string Title, string Text, string Remedy)
{
    /// <summary>Release 0.6.0 sends only lines. Such advice has neither a title nor a remedy.</summary>
    public static Advice OfLine(string line) => new(Title: "", line, Remedy: "");

    /// <summary>For the field `advice` of a document, which is absent without any.</summary>
    public static string[]? LinesOf(Advice[] advice) => advice is [] ? null : Array.ConvertAll(advice, item => item.ToString());

    /// <summary>Its line in `cluster status`.</summary>
    public override string ToString()
    {
        if (Title.Length == 0) return Text;
        return Text.Length == 0 ? $"{Title}. {Remedy}" : $"{Title}: {Text}. {Remedy}";
    }
}
