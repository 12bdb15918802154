using System.CommandLine;
using System.Text;
using Cluster.Server;
using Cluster.Server.Api.Overview;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;

namespace Cluster.Node.Verbs.Administration;

/// <summary>The file of `cluster diagnose`. A part is null if the node did not send it.</summary>
/// <param name="Missing">What the file lacks, and why.</param>
/// <param name="Overview">With the samples of five minutes.</param>
/// <param name="Day">By node, the samples of a day.</param>
internal sealed record Diagnosis(
    string Release, DateTime Time, string[] Missing, TopologyDocument? Topology, OverviewDocument? Overview,
    Dictionary<string, UsageSample[]>? Day, DiagnosisDocument.NodeRow[]? Nodes);

/// <summary>
/// `diagnose` (docs/operations/monitoring.md). It reads each reply into its record and writes that, so a field that a later release adds
/// cannot bring a key or a secret into the file.
/// </summary>
internal static class DiagnoseVerb
{
    private const string TooOld = "runs an older release, which cannot send this part: name an upgraded node with --at, if there is one";
    private const string LeftOut = "(left out: `cluster status` shows it)";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Their texts have only the product's own words, and names of nodes and slots. Others may quote an error or a URL.</summary>
    private static readonly string[] PlainAlarms = Array.ConvertAll(
    [
        AlarmKind.NodeDown, AlarmKind.NoLeader, AlarmKind.ReplicaOut, AlarmKind.FewCopies, AlarmKind.CutLink, AlarmKind.DiskFull,
        AlarmKind.Memory, AlarmKind.Clock, AlarmKind.CertificateExpires, AlarmKind.CertificateUntrusted, AlarmKind.ReplicaStopped,
        AlarmKind.Diverged, AlarmKind.MergeFailed, AlarmKind.Damaged, AlarmKind.Archive, AlarmKind.WritesStopped, AlarmKind.SlotAtRisk,
        AlarmKind.SlotLost,
    ], (AlarmKind kind) => ApiJson.NameOf(kind));

    public static Command Create()
    {
        var http = SharedOptions.Http();
        var file = new Argument<string?>("FILE")
        {
            Description = "A file that does not exist yet. Default: cluster-diagnosis-TIME.json.", Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new Command("diagnose", "Writes one private file for a bug report, without secrets, keys or values.") { file, http };
        command.SetAction(async (parsed, cancellation) =>
        {
            string path = parsed.GetValue(file) ?? FormattableString.Invariant($"cluster-diagnosis-{DateTime.UtcNow:yyyyMMdd-HHmmss}.json");
            if (path.StartsWith('-')) throw new NodeRefusedException(UsageError.OfOption(command, path));
            var diagnosis = await GatherAsync(AdminClient.RootOf(parsed.GetValue(http)!), cancellation).ConfigureAwait(false);
            Write(path, Encoding.UTF8.GetBytes(ApiJson.Indented(diagnosis) + "\n"));
            var output = parsed.InvocationConfiguration.Output;
            foreach (string gap in diagnosis.Missing) output.WriteLine($"missing: {gap}");
            output.WriteLine($"wrote {path}; read it before you send it: it names nodes, buckets, SQLite databases and slots");
            return ExitCode.Ok;
        });
        return command;
    }

    /// <summary>Only the titles of advice are kept, because its texts name keys and clients.</summary>
    public static OverviewDocument WithoutData(OverviewDocument overview) => overview with
    {
        Alarms = Array.ConvertAll(overview.Alarms, WithoutData),
        Advice = overview.AdviceDetails?.Select(advice => advice.Title.Length > 0 ? advice.Title : LeftOut).ToArray()
            ?? overview.Advice?.Select(_ => LeftOut).ToArray(),
        AdviceDetails = null,
        Move = overview.Move?.WithoutKeys(),
    };

    private static Alarm WithoutData(Alarm alarm) => alarm with
    {
        Text = PlainAlarms.Contains(alarm.Kind) ? alarm.Text : LeftOut,
        Remedy = "",
    };

    private static async Task<Diagnosis> GatherAsync(Uri node, CancellationToken cancellation)
    {
        List<(string Route, string Cause)> failures = [];
        var (topology, overview, day, details) = (
            AskAsync<TopologyDocument>("/api/topology", ifAbsent: null), AskAsync<OverviewDocument>("/api/overview?seconds=300"),
            AskAsync<OverviewDocument>("/api/overview?seconds=86400&step=300"), AskAsync<DiagnosisDocument>(DiagnosisGatherer.Path));
        await Task.WhenAll(topology, overview, day, details).ConfigureAwait(false);
        var (map, now, past, nodes) = (topology.Result, overview.Result, day.Result, details.Result);
        if (map is null && now is null && past is null && nodes is null)
            throw new NodeRefusedException(failures.Find(failure => failure.Route == "/api/topology").Cause);
        string[] missing =
        [
            .. failures.Select(failure => $"{failure.Route}: {failure.Cause}").Order(StringComparer.Ordinal),
            .. nodes?.Silent.Select(name => $"the details of {name}, which does not answer or runs an older release") ?? [],
            .. nodes?.Nodes is [{ Settings: null }, ..] ? ["the settings, which need the right http:admin"] : Array.Empty<string>(),
        ];
        return new(
            Release.Version, DateTime.UtcNow, missing, map, now is null ? null : WithoutData(now),
            past?.Nodes.Where(row => row.Usage is not null).ToDictionary(row => row.Name, row => row.Usage!.Samples), nodes?.Nodes);

        async Task<T?> AskAsync<T>(string route, string? ifAbsent = TooOld)
            where T : class
        {
            try
            {
                return await AdminClient.AskAsync<T>(node, HttpMethod.Get, route, Patience, cancellation, ifAbsent).ConfigureAwait(false);
            }
            catch (Exception e) when (e is NodeRefusedException or ApiErrorException)
            {
                lock (failures) failures.Add((route, e.Message));
                return null;
            }
        }
    }

    /// <summary>It never opens an existing file, which could have other readers or be a link.</summary>
    private static void Write(string path, byte[] content)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        try
        {
            using var file = new FileStream(path, options);
            file.Write(content);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new NodeRefusedException($"cannot write {path}: {e.Message}");
        }
    }
}
