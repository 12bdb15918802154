using System.CommandLine;
using Cluster.Server.Sqlite;
using Cluster.Sqlite;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite validate`: checks a replica's chain and files. It changes nothing.</summary>
internal static class SqliteValidateVerb
{
    public static Command Create()
    {
        var quick = new Option<bool>("--quick") { Description = "Checks only the names. It downloads nothing and needs no age identity." };
        var json = SharedOptions.Json();
        var command = new Command("validate", "Checks a replica for gaps, overlaps and damaged files.") { quick, json };
        var source = new ReplicaArgument(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using var store = source.Open(parsed, out _);
            var position = await store.GetPositionAsync(cancellation).ConfigureAwait(false);
            if (position.IsZero && store is PageLogStore log) throw ReplicaArgument.NoSuchDatabase(log);
            if (position.IsZero) throw new SettingsException($"no LTX files in {store.Address}");
            var findings = await ReplicaValidator.ValidateAsync(store, !parsed.GetValue(quick), cancellation).ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine(parsed.GetValue(json) ? Json(findings)
                : findings.Count == 0 ? $"{store.Address} is valid up to TXID {position}"
                : string.Join('\n', findings.Select(finding => $"level {finding.Level}: {finding.Type}: {finding.Message}")));
            return findings.Count == 0 ? ExitCode.Ok : ExitCode.Failed;
        });
        return command;
    }

    private static string Json(IReadOnlyList<ReplicaFinding> findings) =>
        ApiJson.Indented(new { valid = findings.Count == 0, errors = findings.Select(one => new { one.Level, one.Type, one.Message }) });
}
