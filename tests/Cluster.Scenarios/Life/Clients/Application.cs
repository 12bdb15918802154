using System.Collections.Concurrent;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;
using Cluster.Scenarios.Releases;

namespace Cluster.Scenarios.Life.Clients;

/// <summary>A program of tests/Cluster.LifeApplications, across its starts.</summary>
/// <param name="kind">Applications of one kind share a store, and so their ledger.</param>
/// <param name="lanes">How many calls it has under way at once. With 0 it only reads.</param>
internal sealed class Application(string name, string kind, int lanes, Ledger ledger, Machine machine) : IDisposable
{
    private const string Project = "Cluster.LifeApplications";

    private static readonly DirectoryInfo Tests = new(AppContext.BaseDirectory);

    private static readonly string ThisBuild = Path.Combine(Tests.Parent!.Parent!.FullName, Project, Tests.Name, Project);

    private readonly ConcurrentDictionary<string, (string Verdict, string Text)> _answers = [];
    private int _starts, _requests, _underWay;
    private TaskCompletionSource? _busy;
    private string _authority = "";

    public string Name => name;

    public string Kind => kind;

    public Ledger Ledger => ledger;

    /// <summary>From its next start on, it is the program that the last release has built, with that release's libraries.</summary>
    public bool IsOfLastRelease { get; set; }

    public string[] Hosts { get; private set; } = [];

    /// <summary>The entries of the current process begin with it.</summary>
    public string Instance => $"{name}#{_starts}";

    public IEnumerable<string> Lanes => Enumerable.Range(0, lanes).Select(lane => $"{Instance}.{lane}");

    public NodeProcess? Process { get; private set; }

    /// <summary>Kills the process, if there is one, and starts another.</summary>
    public void Start(string[] hosts, string authority)
    {
        Process?.Dispose();
        Hosts = hosts;
        _authority = authority;
        _starts++;
        _underWay = 0;
        var log = new NodeLog(name);
        log.Added += Read;
        string program = IsOfLastRelease ? PastRelease.ProgramOf(Project) : ThisBuild;
        Process = machine.Start(
            [program, kind, Instance, $"{lanes}", string.Join(',', hosts), authority], [("SHOP_PASSWORD", Fleet.ShopPassword)], log);
    }

    public void Restart() => Start(Hosts, _authority);

    /// <summary>Waits until each lane of the current process has had a write acknowledged.</summary>
    public Task WorksAsync() => Poll.UntilAsync($"{name} writes", () =>
    {
        if (!Process!.Runs) throw new InvalidOperationException($"{name} has ended: {string.Join(' ', Process.Errors.TakeLast(5))}");
        var waiting = Lanes.Except(ledger.Entries.Where(entry => entry.Outcome == Outcome.Acknowledged).Select(entry => entry.Lane));
        return Task.FromResult(waiting.Any() ? $"{Process.Errors.LastOrDefault()} {Process.Output.LastOrDefault()}" : null);
    }, Poll.Seldom);

    /// <summary>Returns when one call ends while all other lanes have one under way, or else after some seconds.</summary>
    public async Task BusyAsync()
    {
        var busy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Volatile.Write(ref _busy, busy);
        await busy.Task.WaitAsync(TimeSpan.FromSeconds(3)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <exception cref="IOException">The application could not answer.</exception>
    /// <exception cref="InvalidDataException">It has found data that contradicts itself.</exception>
    public async Task<string[]> AskAsync(string request)
    {
        string number = $"{Interlocked.Increment(ref _requests)}";
        var process = Process!;
        process.Type($"{number} {request}");
        await Poll.UntilAsync($"{name} answers '{request}'", () => _answers.ContainsKey(number) || !process.Runs);
        if (!_answers.TryRemove(number, out var answer)) throw new IOException($"{name} has ended: {process.Errors.FirstOrDefault()}");
        return answer.Verdict switch
        {
            "Answer" => answer.Text.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            "Corrupt" => throw new InvalidDataException(answer.Text),
            _ => throw new IOException(answer.Text),
        };
    }

    public void Dispose()
    {
        Process?.Dispose();
        Process = null;
    }

    private void Read(string line)
    {
        string[] words = line.Split(' ', 3);
        if (words is ["Answer" or "Corrupt" or "Failed", var number, var text]) _answers[number] = (words[0], text);
        var outcome = ledger.Read(line);
        if (outcome == Outcome.Begun) _underWay++;
        else if (outcome is not null && _underWay-- == lanes) Volatile.Read(ref _busy)?.TrySetResult();
        if (words[0] != "Answer" && outcome is not (Outcome.Begun or Outcome.Acknowledged)) machine.Log.Add($"{name}: {line}");
    }
}
