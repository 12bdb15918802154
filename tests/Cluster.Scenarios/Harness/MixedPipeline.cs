namespace Cluster.Scenarios.Harness;

/// <summary>Reads, writes and writes that change nothing, in several batches that overlap. Each reply is known in advance.</summary>
internal static class MixedPipeline
{
    private static readonly string Long = new('x', 400);

    /// <summary>Returns the first reply that is not the expected one, with its command.</summary>
    /// <param name="name">Nobody else uses it. Its keys are in one hash slot.</param>
    public static async Task<(string Command, Reply Reply)?> RunAsync(RespClient client, string name, int number)
    {
        string counter = $"{{{name}}}:counter", text = $"{{{name}}}:text";
        (string[] Command, string Reply)[][] parts =
        [
            [(["MSET", counter, $"{number}", text, Long], "OK"), (["GET", counter], $"{number}"), (["INCR", counter], $"{number + 1}")],
            [(["STRLEN", text], $"{Long.Length}")],
            [(["SET", text, "other", "NX", "GET"], Long)],
            [(["MGET", counter, text], $"[{number + 1}, {Long}]"), (["INCR", counter], $"{number + 2}")],
            [(["GET", counter], $"{number + 2}")],
        ];
        foreach (var part in parts) await client.SendAsync(part.Select(step => step.Command));
        var steps = parts.SelectMany(part => part).ToArray();
        var replies = await client.ReceiveAsync(steps.Length);
        foreach (var (step, reply) in steps.Zip(replies))
            if ($"{reply}" != step.Reply) return (step.Command[0], reply);
        return null;
    }
}
