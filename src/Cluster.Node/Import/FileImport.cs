namespace Cluster.Node.Import;

/// <summary>Imports files in two passes. A checksum comes last, so only the first pass can keep damaged data out.</summary>
internal static class FileImport
{
    private const string WithoutCommands = "Let Redis turn the commands into keys with BGREWRITEAOF";

    /// <summary>Returns whether everything can come.</summary>
    public static bool Check(SourceFiles files, Inventory found, ImportOptions options)
    {
        files.Read("checking", new KeySink(), replay: null, found, options);
        found.Report(options.Log);
        options.Map.Selection.CheckFound(found.Keys.Sum() + found.Commands > 0 || found.HasObstacles || files.Damage is not null);
        if (found.Objection is not null && options.IsStrict) throw new ImportException("--strict: nothing was imported");
        if (found.Commands > 0)
            options.Log.Say($"a command can still fail on its data, which ends an import even with --partial. {WithoutCommands}");
        return files.Damage is null && !found.HasObstacles;
    }

    public static void Run(string path, TargetCluster cluster, ImportOptions options)
    {
        using var files = new SourceFiles(path);
        var (found, done) = (new Inventory(), new Inventory());
        if (!Check(files, found, options) && !options.IsPartial)
            throw new ImportException($"{files.Damage ?? "not all can come"}. Nothing was imported; --partial imports what was found");

        // Commands are right only on the keys that they have met at the source, however long ago those have expired.
        bool mirrors = found.Commands > 0 || options.Flushes;
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        using var claim = new ImportClaim(cluster, options, record => mirrors && record.Source == path);
        if (mirrors)
        {
            var used = Enumerable.Range(0, Databases.CountMax).Where(i => found.Keys[i] > 0 || files.CommandDatabases.Contains(i));
            claim.BeginCopy(path, layout: "", found.Libraries > 0 ? used.Append(ImportClaim.Functions) : used);
        }

        var copy = mirrors ? claim.Record.Copy : claim.Seal();
        using var lane = new Lane(claim, ImportClaim.FirstLane);
        var loader = new KeyLoader(lane, mirrors ? StepOptions.HoldsExpiry : options.Replaces ? default : StepOptions.KeepsExisting);
        lane.ForgetPositions();
        try
        {
            files.Read("importing", loader, new CommandReplay(lane, options), done, options);
            lane.Drain();
        }
        catch (ImportException e)
        {
            throw new ImportException($"{e.Message.TrimEnd('.')}. Up to {loader.Keys} keys and {done.Commands} commands were imported"
                + (e is ObstacleException && done.Commands > 0 ? $". {WithoutCommands}, and import again" : ""));
        }

        if (mirrors) claim.Finish();
        else claim.End(copy);
        options.Log.Say($"imported {loader.Keys - lane.Counted} keys, {done.Libraries - loader.KeptLibraries} function libraries and "
            + $"{done.Commands} commands{(loader.Expired > 0 ? $"; {loader.Expired} keys had expired" : "")}");
        if (lane.Counted + loader.KeptLibraries > 0)
            options.Log.Say($"kept {lane.Counted} keys and {loader.KeptLibraries} libraries that the cluster had; --replace replaces them");
        if (files.Damage is not null) throw new ImportException($"{files.Damage}. What lies before that was imported");
    }
}
