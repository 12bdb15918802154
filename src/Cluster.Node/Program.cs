using System.Globalization;
using Cluster.Node.Verbs;
using Cluster.Node.Verbs.Journals;
using Cluster.Node.Verbs.Output;

// SQL Server's driver needs cultures. The runtime reads these switches once, before its first use of one.
if (Array.Exists(args, argument => argument.StartsWith(SqlDatabase.SqlServer, StringComparison.Ordinal)))
{
    AppContext.SetSwitch("System.Globalization.Invariant", false);
    AppContext.SetSwitch("System.Globalization.PredefinedCulturesOnly", false);

    // Text for other systems, such as the minus sign in a query, must not follow the user's locale.
    CultureInfo.DefaultThreadCurrentCulture = CultureInfo.DefaultThreadCurrentUICulture = CultureInfo.InvariantCulture;
}

return await StandardStreams.RunAsync(() => ClusterProgram.RunAsync(args, Console.Out, Console.Error));

/// <summary>A source generator of ASP.NET Core made this class public in the releases.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public partial class Program;
