namespace Cluster.Bench.Clients;

/// <summary>Stores one number after the other, and prints the lines that bench/clients/run reads.</summary>
internal abstract class Writer(string name)
{
    private static readonly TimeSpan Rest = TimeSpan.FromMilliseconds(20);

    /// <summary>Writes until the input ends.</summary>
    public static async Task RunAsync(IEnumerable<Writer> writers)
    {
        var end = Task.Factory.StartNew(Console.In.ReadToEnd, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await Task.WhenAll(writers.Select(writer => writer.WriteUntilAsync(end)));
    }

    protected abstract Task AddAsync(int number);

    protected abstract Task<IEnumerable<int>> ReadAsync();

    private async Task WriteUntilAsync(Task end)
    {
        List<int> acknowledged = [];
        for (int number = 1; !end.IsCompleted; number++)
        {
            try
            {
                await AddAsync(number);
                acknowledged.Add(number);
                Console.WriteLine($"{name} ok");
            }
            catch (Exception e)
            {
                Console.WriteLine($"{name} failed {e.Message.ReplaceLineEndings(" ")}");
            }

            await Task.Delay(Rest);
        }

        int[] stored = [.. await ReadAsync()];
        Console.WriteLine($"{name} doubled {stored.Length - stored.Distinct().Count()}");
        Console.WriteLine($"{name} lost {acknowledged.Except(stored).Count()}");
    }
}
