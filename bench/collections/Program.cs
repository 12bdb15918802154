using System.Globalization;

var folder = Directory.CreateTempSubdirectory("collections-");
try
{
    switch (args)
    {
        case ["tasks"]:
            await EverydayTasks.RunAsync(folder.FullName);
            return 0;
        case ["speed", var documents]:
            await Speed.RunAsync(folder.FullName, int.Parse(documents, CultureInfo.InvariantCulture));
            return 0;
        case ["queries"]:
            await Speed.QueryAsync(folder.FullName);
            return 0;
        case ["bytes"]:
            await Speed.CountBytesAsync(folder.FullName);
            return 0;
        default:
            Console.Error.WriteLine("expected: tasks, queries, bytes, or speed DOCUMENTS");
            return 2;
    }
}
finally
{
    folder.Delete(recursive: true);
}
