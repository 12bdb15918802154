using System.Runtime.InteropServices;
using Cluster.Bench.Compare;
using Cluster.Bench.Compare.Parts;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

// The program of bench/run, which starts it in the repository's folder.
if (args is [Baseline.Argument, .. var ports]) Baseline.Serve([.. ports.Select(int.Parse)]);
Options options;
try
{
    options = Options.Parse(args);
}
catch (ArgumentException error)
{
    Console.Error.WriteLine(args is ["--help"] ? Options.Usage : $"{error.Message}\n{Options.Usage}");
    return args is ["--help"] ? 0 : 2;
}

var session = new Session(options);
string[] peers = [Launcher.ValkeyProgram, Launcher.GarnetProgram, Launcher.EtcdProgram, Launcher.KvrocksProgram];
foreach (string peer in options is { At: [], Only: not ["release"] } ? peers : [])
    if (Workplace.Find(peer) is null) session.Say($"{peer} is not on the PATH, so its figures will be missing: see bench/README.md");

using var place = new Workplace(options.Port);
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => place.Dispose());
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => place.Dispose());
var launcher = new Launcher(place);
var results = new Results();
try
{
    if (options.At is [])
    {
        new OneNodeParts(session, launcher, results).Run();
        place.Clear();
        new ThreeNodeParts(session, launcher, results).Run();
        place.Clear();
        new ClientsPart(session, launcher, results).Run();
        place.Clear();
        new ReadParts(session, launcher, results).Run();
        place.Clear();
        new ReleasePart(session, launcher, results).Run();
        place.Clear();
        MovesPart.Run(session, launcher, results);
        place.Clear();
        FailoverPart.Run(session, place, results);
    }
    else
    {
        new ThreeNodeParts(session, launcher, results).RunRemote();
    }
}
catch (Exception error)
{
    // An unhandled exception would leave the servers running, and lose the figures so far.
    session.Complain($"the run ended early: {error}");
}

if (place.IsDisposed) return 1;
if (session.Problems.Count == 0 && !Tables.Of(results, options).Any()) session.Complain("nothing was measured: check --only and --rows");
Publisher.Write(session, results, launcher.Versions);
return session.Problems.Count == 0 ? 0 : 1;
