namespace Cluster.Node.Local;

/// <summary>
/// Exits when the parent process ends, which closes the pipe on stdin. There is no graceful leave: nothing is left to serve, and the log
/// tolerates a stop at any point.
/// </summary>
internal static class ParentWatch
{
    /// <summary>Completes when the parent writes to the pipe, which asks for a clean stop.</summary>
    public static Task WhenAskedAsync()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(() => Watch(asked)) { IsBackground = true, Name = "parent watch" }.Start();
        return asked.Task;
    }

    private static void Watch(TaskCompletionSource asked)
    {
        using var input = Console.OpenStandardInput();
        try
        {
            while (input.ReadByte() >= 0) asked.TrySetResult();
        }
        catch (IOException)
        {
            // A broken pipe also means that the parent has ended.
        }

        Environment.Exit(ExitCode.Failed);
    }
}
