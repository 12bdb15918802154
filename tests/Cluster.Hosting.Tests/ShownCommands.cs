using System.Text.RegularExpressions;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Hosting.Tests;

/// <summary>Types the commands that a page shows after "$ ", and compares their output with the lines below them.</summary>
internal sealed class ShownCommands(Terminal terminal, ITestOutputHelper log)
{
    /// <summary>These only look at a state that settles in the background. Every other command has one attempt.</summary>
    private const string Looking = @"^(curl -s \S+( \| grep .*)?$|\./cluster (status|top|archive (find|status)|sqlite sync))";

    /// <summary>These go on running, as in a terminal of their own.</summary>
    private const string Lasting = @"^\./cluster (start|sqlite replicate(?! -once))\b";

    public bool SkipsDotnet { get; init; }

    public async Task RunAsync(string page)
    {
        var steps = Regex.Matches(page.Replace("\\\n", ""), @"^\$ (.*)\n((?:(?!\$ |```).*\n)*)", RegexOptions.Multiline);
        Assert.NotEmpty(steps);
        foreach (var (command, shown) in steps.Select(step => (step.Groups[1].Value, step.Groups[2].Value)))
        {
            if (SkipsDotnet && command.StartsWith("dotnet ", StringComparison.Ordinal)) continue;
            if (Regex.IsMatch(command, Looking)) await Client.EventuallyAsync(() => CheckAsync(command, shown));
            else await CheckAsync(command, shown);
        }
    }

    /// <summary>An ellipsis stands for any text in its line, or for any lines if it is alone.</summary>
    private static string PatternOf(string shown)
    {
        var lines = shown.Split('\n')[..^1].Select(line => line == "…" ? @"(.*\n)*" : Regex.Escape(line).Replace("…", ".*") + @"\n");
        return $@"\A{string.Concat(lines)}\z";
    }

    private async Task CheckAsync(string command, string shown)
    {
        var (output, succeeded) = Regex.IsMatch(command, Lasting)
            ? await terminal.StartAsync(command, shown.Count(letter => letter == '\n'))
            : await terminal.RunAsync(command);
        Assert.True(
            Regex.IsMatch(output, PatternOf(shown)) && succeeded != shown.Contains("ALARM", StringComparison.Ordinal),
            $"$ {command}\nThe page shows:\n{shown}It {(succeeded ? "printed" : "failed with")}:\n{output}stderr:\n{terminal.Errors}");
        log.WriteLine($"$ {command}\n{output}".TrimEnd());
    }
}
