using System.Globalization;
using Cluster.Node.Verbs;
using Cluster.Node.Verbs.Journals;

namespace Cluster.Node;

/// <summary>The program, which the .NET tool starts too.</summary>
internal static class EntryPoint
{
    public static Task<int> Main(string[] args)
    {
        // SQL Server's driver needs cultures. The runtime reads these switches once, before its first use of one.
        if (Array.Exists(args, argument => argument.StartsWith(SqlDatabase.SqlServer, StringComparison.Ordinal)))
        {
            AppContext.SetSwitch("System.Globalization.Invariant", false);
            AppContext.SetSwitch("System.Globalization.PredefinedCulturesOnly", false);

            // Text for other systems, such as the minus sign in a query, must not follow the user's locale.
            CultureInfo.DefaultThreadCurrentCulture = CultureInfo.DefaultThreadCurrentUICulture = CultureInfo.InvariantCulture;
        }

        return StandardStreams.RunAsync(() => ClusterProgram.RunAsync(args, Console.Out, Console.Error));
    }
}
