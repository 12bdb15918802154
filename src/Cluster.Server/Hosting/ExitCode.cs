namespace Cluster.Server.Hosting;

/// <summary>The program's exit codes. Scripts depend on them.</summary>
internal static class ExitCode
{
    public const int Ok = 0;

    /// <summary>A failure at run time. The log has the cause.</summary>
    public const int Failed = 1;

    /// <summary>An invalid option, key or value, or an address or folder in use. One line on stderr has the cause.</summary>
    public const int Refused = 2;

    /// <summary>Interrupted by Ctrl+C or SIGTERM.</summary>
    public const int Interrupted = 130;
}
