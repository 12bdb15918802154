using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Scenarios.Sqlite;

/// <summary>The eight writer processes of torture.py.</summary>
internal sealed class TortureWriters : IDisposable
{
    private const string Python = "/usr/bin/python3";

    private static readonly string Script = Path.Join(AppContext.BaseDirectory, "Sqlite", "torture.py");

    private readonly Process _process;
    private readonly Task<string> _errors;
    private readonly Random _random;
    private readonly Action<string> _count;
    private int _pending;

    public TortureWriters(string database, string ledger, Random random, Action<string> count)
    {
        (_random, _count) = (random, count);
        string platform = $"linux-{RuntimeInformation.ProcessArchitecture}".ToLowerInvariant();
        _process = Process.Start(new ProcessStartInfo(Python, ["-S", Script, "write", database, ledger, $"{random.Next()}"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,

            // The system's SQLite may predate the fix of its WAL-reset bug. The oracle uses the system's.
            Environment = { ["LD_PRELOAD"] = Path.Join(AppContext.BaseDirectory, "runtimes", platform, "native", "libe_sqlite3.so") },
        })!;
        _errors = _process.StandardError.ReadToEndAsync();
    }

    /// <summary>The highest commit number that a writer has reported.</summary>
    public int Committed { get; private set; }

    /// <summary>Fails unless each copy is a committed state. Returns the commit numbers of the database and of the copies.</summary>
    public static int[] Check(string database, string ledger, IEnumerable<string> copies)
    {
        string output = Encoding.UTF8.GetString(Tool.Run(Python, [], ["-S", Script, "check", database, ledger, .. copies]));
        return [.. output.Trim().Split('\n').Select(int.Parse)];
    }

    /// <summary>Orders more steps, and returns while some of them are still running.</summary>
    public Task WorkAsync()
    {
        int steps = _random.Next(4, 24);
        _process.StandardInput.Write(_random.GetString("k...................", steps));
        _pending += steps;
        return ReadUntilAsync(_random.Next(steps));
    }

    public async Task FinishAsync()
    {
        _process.StandardInput.Close();
        await ReadUntilAsync(0);
        Assert.Equal("", await _errors.WaitAsync(Poll.Patience));
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.Dispose();
    }

    private async Task ReadUntilAsync(int pending)
    {
        for (; _pending > pending; _pending--)
        {
            string[] words = (await _process.StandardOutput.ReadLineAsync().WaitAsync(Poll.Patience) ?? "failed").Split(' ');
            _count(words[0]);
            if (words is ["commit", var number]) Committed = Math.Max(Committed, int.Parse(number));
            if (words is not ["failed"]) continue;
            _process.StandardInput.Close();
            Assert.Fail($"a writer failed: {await _errors.WaitAsync(Poll.Patience)}");
        }
    }
}
