namespace Cluster.Node.Import.Source;

/// <summary>What a source holds, and what of it cannot come. One thread adds to it.</summary>
/// <param name="isStrict">The first thing that cannot come ends the import.</param>
internal sealed class Inventory(bool isStrict = false)
{
    private const int CausesMax = 100;

    private readonly Dictionary<string, (long Count, string First)> _obstacles = [];

    /// <summary>By their database in the cluster.</summary>
    public long[] Keys { get; } = new long[Databases.CountMax];

    public long Libraries { get; set; }

    public long Commands { get; set; }

    /// <summary>Redis 8 stores some even if no module is used, so it is no obstacle.</summary>
    public string? ModuleData { get; set; }

    public LeftOutKeys LeftOut { get; } = new();

    public ModuleKeys Modules { get; } = new();

    /// <summary>The first finding of <see cref="CombinedKeys"/>.</summary>
    public string? Objection { get; set; }

    /// <summary>What may be missing, where the importer cannot find out.</summary>
    public string? Doubt { get; set; }

    public bool LacksLibraries { get; set; }

    public bool HasObstacles => _obstacles.Count > 0;

    public void Refuse(string cause, ReadOnlySpan<byte> key)
    {
        if (isStrict)
            throw new ObstacleException($"{ImportException.Quote(key)} cannot come: {cause}. --partial leaves out what cannot come");
        if (_obstacles.Count >= CausesMax && !_obstacles.ContainsKey(cause)) cause = "further causes";
        var (count, first) = _obstacles.GetValueOrDefault(cause);
        _obstacles[cause] = (count + 1, first ?? ImportException.Quote(key));
    }

    public void Report(ImportLog log)
    {
        for (int database = 0; database < Keys.Length; database++)
            if (Keys[database] > 0) log.Say($"database {database}: {Keys[database]} keys");
        log.Say($"found {Keys.Sum()} keys, {Libraries} function libraries and {Commands} commands");
        ReportObstacles(log);
        if (Objection is not null) log.Say($"warning: {Objection}");
    }

    public void ReportObstacles(ImportLog log)
    {
        if (ModuleData is not null) log.Say($"the settings and indexes of modules, such as {ModuleData}, stay behind");
        foreach (var (cause, (count, first)) in _obstacles)
            log.Say($"cannot come: {first}{(count > 1 ? $" and {count - 1} more" : "")}: {cause}");
        if (Doubt is not null) log.Say(Doubt);
        LeftOut.Report(log);
    }
}
