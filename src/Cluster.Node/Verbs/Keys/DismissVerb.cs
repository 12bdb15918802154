using System.CommandLine;

namespace Cluster.Node.Verbs.Keys;

/// <summary>`dismiss`: ends advice about keys, and prints what is left.</summary>
internal static class DismissVerb
{
    public static Command Create()
    {
        var http = SharedOptions.Http();
        var topics = new Argument<string[]>("TOPIC")
        {
            Description = $"As the advice names it: {string.Join(", ", KeyState.Topics)}.",
            Arity = ArgumentArity.OneOrMore,
        };
        topics.AcceptOnlyFromAmong(KeyState.Topics);
        var command = new Command("dismiss", "Ends advice of `cluster status` about keys, until there is a new cause.") { topics, http };
        command.SetAction(async (parsed, cancellation) =>
        {
            var left = await new KeysClient(parsed.GetValue(http)!, cancellation).DismissAsync(parsed.GetValue(topics)!)
                .ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine("OK");
            KeysClient.WriteAdvice(left, parsed);
            return ExitCode.Ok;
        });
        return command;
    }
}
