using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using Cluster.Platform;
using Cluster.Server.Hosting;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Daemon.Service;

/// <summary>The command of -exec. It runs without a shell, so that signals reach the application itself.</summary>
internal sealed record ChildCommand(IReadOnlyList<string> Words)
{
    /// <summary>Splits at white space, with the quotes and backslashes of a shell. On Windows backslashes belong to paths.</summary>
    public static ChildCommand Parse(string line)
    {
        List<string> words = [];
        StringBuilder? word = null;
        char? quote = null;
        for (int i = 0; i < line.Length; i++)
        {
            char c = line[i];
            if (quote is null && char.IsWhiteSpace(c))
            {
                if (word is not null) words.Add(word.ToString());
                word = null;
                continue;
            }

            word ??= new StringBuilder();
            bool escapes = c == '\\' && i + 1 < line.Length && (quote is null || (quote == '"' && line[i + 1] is '"' or '\\' or '$'));
            if (escapes && !OperatingSystem.IsWindows()) word.Append(line[++i]);
            else if (c == quote) quote = null;
            else if (quote is null && c is '"' or '\'') quote = c;
            else if (quote is null && ";&|<>".Contains(c)) throw new SettingsException($"exec: '{c}' needs a shell; use sh -c '...'");
            else word.Append(c);
        }

        if (quote is not null) throw new SettingsException($"exec: the quote {quote} is not closed");
        if (word is not null) words.Add(word.ToString());
        return words is [not "", ..] ? new ChildCommand(words) : throw new SettingsException("exec: the command is empty");
    }

    /// <summary>Forwards signals until the child exits, and returns its exit code. Dying of a forwarded signal counts as 0.</summary>
    public async Task<int> RunAsync(StopSignals signals, ILogger log)
    {
        using var child = Start();
        var exited = child.WaitForExitAsync();
        int? forwarded = null;
        while (await Task.WhenAny(exited, signals.Received.WaitToReadAsync().AsTask()).ConfigureAwait(false) != exited)
        {
            forwarded = await signals.Received.ReadAsync().ConfigureAwait(false);
            ProcessCalls.Forward(forwarded.Value, child.Id);
        }

        log.LogInformation("{Command} exited with code {Code}", Words[0], child.ExitCode);
        return forwarded is { } signal && child.ExitCode == ProcessCalls.ExitCodeOf(signal) ? ExitCode.Ok : child.ExitCode;
    }

    private Process Start()
    {
        try
        {
            return Process.Start(Words[0], Words.Skip(1));
        }
        catch (Win32Exception e)
        {
            throw new SettingsException($"exec: cannot start {Words[0]}: {new Win32Exception(e.NativeErrorCode).Message}", e);
        }
    }
}
