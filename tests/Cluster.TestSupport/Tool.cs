using System.Diagnostics;
using Xunit;

namespace Cluster.TestSupport;

/// <summary>Runs third-party tools to check interoperability.</summary>
internal static class Tool
{
    /// <summary>Returns the tool's standard output for this input. Fails unless its exit code is 0.</summary>
    public static byte[] Run(string program, byte[] input, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program,
            arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true })!;
        var said = process.StandardError.ReadToEndAsync();
        var feeding = Task.Run(() =>
        {
            process.StandardInput.BaseStream.Write(input);
            process.StandardInput.Close();
        });
        var output = new MemoryStream();
        process.StandardOutput.BaseStream.CopyTo(output);
        feeding.GetAwaiter().GetResult();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', arguments)}: {said.GetAwaiter().GetResult()}");
        return output.ToArray();
    }
}
