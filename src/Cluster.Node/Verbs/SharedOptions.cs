using System.CommandLine;
using System.CommandLine.Parsing;

namespace Cluster.Node.Verbs;

/// <summary>Options shared by several verbs.</summary>
internal static class SharedOptions
{
    public static Option<string[]> Config() => new("--config")
    {
        Description = "A configuration file; may be repeated, later files override earlier ones.",
        HelpName = "FILE",
        DefaultValueFactory = _ => [],
    };

    public static Option<string?> Data() => new("--data")
    {
        Description = "Data folder; overrides cluster.data-dir.",
        HelpName = "DIR",
    };

    /// <summary>For a verb that uses the client port.</summary>
    public static Option<string> At() => Address("127.0.0.1:7379", isClientPort: true);

    /// <summary>For a verb that uses the HTTP port.</summary>
    public static Option<string> Http() => Address("127.0.0.1:8379", isClientPort: false);

    public static Option<bool> Json() => new("--json") { Description = "Prints JSON." };

    public static Option<int?> Database(string description)
    {
        var option = new Option<int?>("--db") { Description = description, HelpName = "N" };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && !(int.TryParse(text, out int number) && number is >= 0 and < Databases.CountMax))
                result.AddError($"--db: expected a database from 0 to {Databases.CountMax - 1}, got {text}");
        });
        return option;
    }

    public static Option<string[]> Definitions() => new("-D")
    {
        Description = "Sets one configuration key; may be repeated, overrides the files.",
        HelpName = "key=value",
        DefaultValueFactory = _ => [],
    };

    private static Option<string> Address(string loopback, bool isClientPort) => new("--at", "--http")
    {
        Description = "Client or HTTP address of any running node, with tls:// or https:// for TLS. "
            + $"Or set {NamedCluster.HostsVariable}. {AdminClient.UserVariable}, {AdminClient.PasswordVariable} and "
            + $"{NamedCluster.AuthorityVariable} are read too.",
        HelpName = "HOST:PORT",
        DefaultValueFactory = result => DefaultAddress(result, loopback, isClientPort),
    };

    /// <summary>A verb such as `level` and the one below it each have the option, and the parser asks for the default of both.</summary>
    /// <param name="result">It has no parent when the help asks for the default.</param>
    private static string DefaultAddress(ArgumentResult result, string loopback, bool isClientPort)
    {
        var verb = result.Parent?.Parent as CommandResult;
        var givenAbove = (verb?.Parent as CommandResult)?.Children.OfType<OptionResult>()
            .FirstOrDefault(option => option is { Option.Name: "--at", Tokens.Count: > 0 });
        if (givenAbove is not null) return givenAbove.Tokens[^1].Value;
        if (verb is null || verb.Children.OfType<CommandResult>().Any()) return loopback;
        try
        {
            if (NamedCluster.Address(isClientPort) is { } named) return named;
        }
        catch (NodeRefusedException e)
        {
            result.AddError(e.Message);
            return loopback;
        }

        string[] addresses = LocalAccess.DefaultAddresses(loopback, isClientPort);
        if (addresses.Length > 1) result.AddError($"several clusters have a node here: add --at {string.Join(" or --at ", addresses)}.");
        return addresses[0];
    }
}
