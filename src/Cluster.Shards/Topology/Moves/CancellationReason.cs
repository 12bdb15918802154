namespace Cluster.Shards.Topology.Moves;

/// <summary>The topology stores why a move was cancelled as one text. Its keys, if it has any, follow the first semicolon.</summary>
internal static class CancellationReason
{
    private const string BeforeKeys = "; ";

    public static string WithoutKeys(string reason) => reason.Split(BeforeKeys, 2)[0];

    /// <summary>Puts the remedy before the keys, so that all callers get it.</summary>
    public static string WithRemedy(string reason, string remedy) => reason.Insert(WithoutKeys(reason).Length, $". {remedy}");
}
