using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading.Channels;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Applications;

/// <summary>
/// A running <see cref="Application"/>. It answers each request (<c>put N</c>, <c>get N</c>, <c>tour N</c>) with <c>ok VALUE</c> or
/// <c>failed REASON</c>. At any time it may print <c>delivered N</c> for a job that ran or a message that arrived, <c>error TEXT</c> for
/// what its library reports in the background, and <c>wrong TEXT</c> for a wrong answer. Disposing kills it and its workers.
/// </summary>
internal sealed class ApplicationProcess : IDisposable
{
    private readonly Process _process;
    private readonly Channel<(bool IsOk, string Text)> _answers = Channel.CreateUnbounded<(bool, string)>();
    private readonly ConcurrentDictionary<int, int> _deliveries = [];

    public ApplicationProcess(Application application, params string[] arguments)
    {
        Application = application;
        Log = new NodeLog(application.Name);
        _process = Process.Start(new ProcessStartInfo(application.Command[0], [.. application.Command[1..], .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["DATABASE"] = $"{application.Database}" },
        })!;
        _process.OutputDataReceived += (_, line) => Received(line.Data);
        _process.ErrorDataReceived += (_, line) => Log.Add(line.Data ?? "");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public Application Application { get; }

    public NodeLog Log { get; }

    public ConcurrentQueue<string> WrongAnswers { get; } = [];

    public string? LastError { get; private set; }

    /// <summary>Counted from the program's output, so neither the library nor the cluster takes part.</summary>
    public int DeliveriesOf(int item) => _deliveries.GetValueOrDefault(item);

    public async Task<(bool IsOk, string Text)> AskAsync(string request, int number)
    {
        try
        {
            await _process.StandardInput.WriteLineAsync($"{request} {number}");
            var answer = await _answers.Reader.ReadAsync().AsTask().WaitAsync(Poll.Patience);
            if (!answer.IsOk) Log.Note($"{request} {number} failed: {answer.Text}");
            return answer;
        }
        catch (Exception failure) when (failure is TimeoutException or ChannelClosedException or IOException)
        {
            // Poll would repeat the request after these, and take a late answer for the next one's.
            throw new InvalidOperationException($"{Application.Name} does not answer {request} {number}", failure);
        }
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit(Poll.Patience);
        _process.Dispose();
    }

    private void Received(string? line)
    {
        switch (line?.Split(' ', 2))
        {
            case null: _answers.Writer.TryComplete(); break;
            case ["ok", var value]: _answers.Writer.TryWrite((true, value)); break;
            case ["failed", var reason]: _answers.Writer.TryWrite((false, reason)); break;
            case ["delivered", var item]: _deliveries.AddOrUpdate(int.Parse(item), 1, (_, count) => count + 1); break;
            case ["wrong", var text]: WrongAnswers.Enqueue(text); break;
            case ["error", var text]: Log.Add($"error {LastError = text}"); break;
            default: Log.Add(line!); break;
        }
    }
}
