namespace Cluster.PlantedBugs;

/// <summary>Says which bug is on. A simulation runs on one thread, so several may run side by side with different bugs.</summary>
internal static class Switch
{
    /// <summary>The simulator sets it by reflection.</summary>
    [field: ThreadStatic]
    public static PlantedBug Bug { get; set; }

    public static bool Has(PlantedBug bug) => Bug == bug;
}
