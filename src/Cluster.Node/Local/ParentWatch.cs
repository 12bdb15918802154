namespace Cluster.Node.Local;

/// <summary>
/// Exits when the parent process ends, which closes the pipe on stdin. There is no graceful leave: nothing is left to serve, and the log
/// tolerates a stop at any point.
/// </summary>
internal static class ParentWatch
{
    public static void Start()
    {
        var thread = new Thread(Watch) { IsBackground = true, Name = "parent watch" };
        thread.Start();
    }

    private static void Watch()
    {
        using var input = Console.OpenStandardInput();
        Span<byte> nothing = stackalloc byte[64];
        try
        {
            while (input.Read(nothing) > 0)
            {
            }
        }
        catch (IOException)
        {
            // A broken pipe also means that the parent has ended.
        }

        Environment.Exit(CommandLine.ExitCode.Failed);
    }
}
