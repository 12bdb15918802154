using System.Diagnostics;

namespace Cluster.Journal.Tests;

/// <summary>`cluster journal …` in a process of its own.</summary>
internal static class Verb
{
    public static Process Start(ClusterNode node, params string[] words) => Process.Start(
        new ProcessStartInfo(Node.Tests.BuiltProgram.File, ["journal", .. words])
        {
            RedirectStandardOutput = true, RedirectStandardError = true, Environment = { ["CLUSTER_AT"] = node.Endpoint },
        })!;

    /// <summary>Returns what it has printed.</summary>
    public static async Task<string> JournalAsync(this ClusterNode node, int exitCode, params string[] words)
    {
        using var process = Start(node, words);
        try
        {
            var streams = Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
            await process.WaitForExitAsync().WaitAsync(10 * Client.Patience);
            string text = string.Concat(await streams);
            Assert.True(process.ExitCode == exitCode, $"exit code {process.ExitCode}: {text}");
            return text;
        }
        finally
        {
            process.Kill();
        }
    }
}
