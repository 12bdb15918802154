namespace Cluster.Storage.Levels;

/// <summary>What the feature levels of one topology allow. The default value allows nothing.</summary>
/// <param name="Level">The level that nodes may use.</param>
/// <param name="RequiredLevel">The level that nodes must support. It is the higher one during a raise.</param>
internal readonly record struct Features(int Level, int RequiredLevel)
{
    /// <summary>Everything that predates levels: peer protocol 3 and topology formats 1 to 3. Such builds report no levels.</summary>
    public const int FirstLevel = 1;

    /// <summary>This build writes the forms of this level without asking. It reads those of all lower ones.</summary>
    public const int BaseLevel = 10;

    /// <summary>The level of the last <see cref="Feature"/>.</summary>
    public const int HighestLevel = 11;

    public static Features None => default;

    public bool IsBeingRaised => RequiredLevel > Level;

    public static int LevelOf(Feature feature) => (int)feature / 100;

    /// <summary>Ends an error such as "a move needs …".</summary>
    public static string Lacking(Feature feature, char separator = ':') =>
        $"feature level {LevelOf(feature)}{separator} upgrade all nodes and run `cluster level raise`";

    /// <summary>Every node reads it, and will in the future (M8).</summary>
    public bool Allows(Feature feature) => Level >= LevelOf(feature);
}
